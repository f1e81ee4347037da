"""Every address of the web process but the WebSocket's and those in `dashboard.pages.health`."""

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.urls import path

from dashboard.accounts import access_links, login
from dashboard.api import api, description
from dashboard.pages import api_docs, audit, health, metrics, password, tokens, users, views

urlpatterns = [
    path("", views.page, name="cluster"),
    path("znodes", views.page, name="znodes"),
    path("servers", views.page, name="servers"),
    path("sessions", views.page, name="sessions"),
    path("alerts", views.page, name="alerts"),
    path("usage", views.page, name="usage"),
    path("lab", views.page, name="lab"),
    path("classroom", views.page, name="classroom"),
    path("phone", views.phone, name="phone"),
    path("metrics", metrics.metrics, name="metrics"),
    path("login/link/<str:token>", access_links.login_link_view, name="login-link"),
    path("invite/<str:token>", access_links.invite_link_view, name="invite"),
    path("phone/<str:token>", views.take_part, name="take-part"),
    path("invite", access_links.paste_link_view, name="paste"),
    path("login", login.login_view, name="login"),
    path("audit", audit.page, name="audit"),
    path("users", users.page, name="users"),
    path("tokens", tokens.page, name="tokens"),
    path("tokens/<int:id>/revoke", tokens.revoke, name="revoke"),
    path("password", password.page, name="password"),
    path("logout", login.logout_view, name="logout"),
    path("api/docs", api_docs.page, name="api-docs"),
    path("api/openapi.json", description, name="description"),
    path("api/", api.urls),
]

if settings.OIDC:
    from dashboard.accounts import oidc

    urlpatterns += oidc.urlpatterns

handler400 = "dashboard.core.errors.bad_request"
handler403 = "dashboard.core.errors.permission_denied"
handler404 = "dashboard.core.errors.page_not_found"
handler500 = "dashboard.core.errors.server_error"


def check(prefix: str) -> None:
    """Raise `ImproperlyConfigured` if the path of ZOOSCOPE_URL begins like an address of Zooscope's own, because then
    nobody could tell whether a proxy has removed it."""
    first = prefix.removeprefix("/").partition("/")[0]
    pages = [*health.ADDRESSES, *(f"/{one.pattern}" for one in urlpatterns)]
    own = {"c", "live", "static", *(page.split("/")[1] for page in pages)}
    if first and first in own:
        raise ImproperlyConfigured(
            f"ZOOSCOPE_URL cannot have the path {prefix}, because Zooscope's own URLs start with /{first}. "
            "Choose another path, such as /zooscope."
        )
