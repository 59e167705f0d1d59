using Orchestrator.Control.Certificates;

namespace Orchestrator.Manager.Api.Certificates;

/// <summary>The names of sources and states in the API and in metrics.</summary>
internal static class CertificateEnums
{
    public static string Of(CertificateSource source) => source switch
    {
        CertificateSource.None => "none",
        CertificateSource.Acme => "acme",
        CertificateSource.Internal => "internal",
        CertificateSource.Secret => "secret",
    };

    public static string Of(CertificateState state) => state switch
    {
        CertificateState.Pending => "pending",
        CertificateState.Valid => "valid",
        CertificateState.Staging => "staging",
        CertificateState.Expiring => "expiring",
        CertificateState.Failing => "failing",
        CertificateState.Expired => "expired",
        CertificateState.Unused => "unused",
    };
}
