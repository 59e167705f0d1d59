using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Allocation.Domains;

/// <summary>Decides where the certificate of a host comes from. Pure.</summary>
internal static class CertificateSources
{
    public static CertificateSource Of(StateSnapshot state, Service service, string host) =>
        GatewayOptions.Tls.Of(service.Spec) switch
        {
            TlsMode.Off => CertificateSource.None,
            TlsMode.Internal => CertificateSource.Internal,
            TlsMode.Acme or TlsMode.Auto => CertificateSource.Acme,
        };
}
