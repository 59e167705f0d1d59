using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class CertificateRoutes
{
    public static RouteRow[] Rows =>
    [
        new("GET /swarmnet/v1/certificates", "listCertificates", "List the certificates of the namespace's domains")
        {
            Response = RouteBody.Of(CertificateJson.Wire.IReadOnlyListCertificateDto),
        },
        new("GET /swarmnet/v1/certificates/{host}", "inspectCertificate", "Show a host's certificate, without its key")
        {
            Parameters = [new("host", "Host of a route.")],
            Response = RouteBody.Of(CertificateJson.Wire.CertificateDto),
            Errors = [404],
        },
        new("POST /swarmnet/v1/certificates/{host}/renew", "renewCertificate", "Request a new certificate now")
        {
            Parameters = [new("host", "Host of a route.")], Successes = [204], Errors = [404, 409],
        },
        new("GET /swarmnet/v1/internal-ca", "inspectInternalCa", "Show the root certificate for private domains")
        {
            Response = RouteBody.Of(CertificateJson.Wire.InternalCaDto), Errors = [404],
        },
        new("GET /swarmnet/v1/acme", "inspectAcmeSettings", "Show the ACME settings")
        {
            Response = RouteBody.Of(CertificateJson.Wire.AcmeSettingsDto),
        },
        new("POST /swarmnet/v1/acme", "updateAcmeSettings", "Change the ACME settings")
        {
            Request = RouteBody.Of(CertificateJson.Wire.AcmeSettingsDto), Successes = [204], Errors = [400],
        },
    ];
}
