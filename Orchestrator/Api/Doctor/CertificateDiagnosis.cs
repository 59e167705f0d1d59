using Orchestrator.Allocation.Domains;
using Orchestrator.Model;
using Orchestrator.Security;
using Orchestrator.Store;

namespace Orchestrator.Api.Doctor;

/// <summary>Reports the certificates of domains that fail, expire soon or have expired. Pure.</summary>
internal static class CertificateDiagnosis
{
    private const string Check = "https";
    private const int MaxFindings = 10;

    public static IEnumerable<Finding> Of(StateSnapshot state, DateTimeOffset now)
    {
        var findings = state.All(StoredKinds.Certificates).Values.Select(row => Of(row, now)).OfType<Finding>()
            .OrderByDescending(finding => finding.Severity).ToArray();
        return findings.Length <= MaxFindings ? findings :
        [
            .. findings[..MaxFindings],
            new Finding(findings[MaxFindings].Severity, Check,
                $"{findings.Length - MaxFindings} more certificates fail or expire",
                "clients may be unable to connect over HTTPS", "run swarmnet certificate ls in each namespace"),
        ];
    }

    private static Finding? Of(DomainCertificate row, DateTimeOffset now)
    {
        var status = CertificateStatuses.Of(row, now);
        if (status.State is not (CertificateState.Failing or CertificateState.Expiring or CertificateState.Expired))
            return null;
        var (isServed, flag) = (status.ExpiresAt > now, Namespaces.Flag(row.Namespace));
        var what = status.ExpiresAt is { } end
            ? $"the certificate for {row.Host} {(isServed ? "expires" : "expired")} at {Validity.Text(end)}"
            : $"{row.Host} has no certificate";
        return new Finding(
            isServed ? Severity.Warn : Severity.Error, Check,
            status.Error.Length > 0 ? $"{what}: {status.Error}" : what,
            isServed ? "HTTPS fails once the certificate expires" : "clients cannot connect over HTTPS",
            row.Source == CertificateSource.Secret
                ? $"provide a valid certificate: swarmnet secret update {OwnSecret(row)} FILE{flag}"
                : $"remove the cause, then run swarmnet certificate renew {row.Host}{flag}"
                    + (status.NextAttempt is { } next ? $", or wait for the attempt at {Validity.Text(next)}" : ""));
    }

    private static string OwnSecret(DomainCertificate row) =>
        row.Current is { Source: CertificateSource.Secret } own ? own.Origin : "SECRET";
}
