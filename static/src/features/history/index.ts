import "./history_tab";
