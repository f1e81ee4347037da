"""The certificate authorities that Zooscope trusts for receivers, single sign-on and the demo's download.

A company's proxy signs with a private CA, which is in the system's store or in ``SSL_CERT_FILE``. requests trusts
neither, and OpenSSL lets the variable replace the system's file. ZooKeeper's and the bridges' TLS do not use this.
"""

import contextlib
import os
import ssl

# The X509_V_ERR codes of OpenSSL for a self-signed certificate or an unknown issuer, and for a wrong name or address.
_UNKNOWN_ISSUER_CODES = (2, 18, 19, 20, 21)
_MISMATCH_CODES = (62, 64)


def configure(context: ssl.SSLContext) -> ssl.SSLContext:
    """Make a context also trust the system's store, ``SSL_CERT_FILE`` and ``SSL_CERT_DIR``, and return it.

    It then accepts the same certificates as curl. Python's strict mode would reject a CA that lacks optional
    extensions, such as one from ``openssl req -x509``, and without partial chains, a trusted intermediate CA could not
    end a chain. Neither flag affects the verification of names, signatures or expiry.
    """
    context.verify_flags = context.verify_flags & ~ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
    paths = ssl.get_default_verify_paths()
    for path in filter(None, {paths.openssl_cafile, paths.openssl_capath, paths.cafile, paths.capath}):
        with contextlib.suppress(OSError):  # Like OpenSSL, skip what is missing or invalid.
            context.load_verify_locations(**{"capath" if os.path.isdir(path) else "cafile": path})
    return context


def describe_certificate_error(error: ssl.SSLCertVerificationError) -> str:
    """Return the reason as part of a sentence. It omits the host's name, which can be the secret part of a URL."""
    if error.verify_code in _UNKNOWN_ISSUER_CODES:
        reason = "unknown issuer; add its CA to the system's store or SSL_CERT_FILE, and restart Zooscope"
    else:
        reason = "issued for another host" if error.verify_code in _MISMATCH_CODES else error.verify_message
    return f"certificate verification failed ({reason})"
