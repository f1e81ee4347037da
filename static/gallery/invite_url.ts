export const INVITE_URL = "http://192.168.1.20:8000/invite/3vT0cZxk2Qy8mB5nR7wJ4hLp6sDf1aGe";
