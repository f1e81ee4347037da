import "./message_diagram";
import "./recent_messages";
