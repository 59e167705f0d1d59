using System.Diagnostics.Metrics;
using Orchestrator.Manager.Api.Common;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Metrics of the certificates that services use. A worker has none.</summary>
internal static class CertificateGauges
{
    public static void AddTo(Meter meter, ApiContext context)
    {
        Add("swarmnet_certificate_expiry_timestamp_seconds",
            "Unix time at which the certificate served for the host expires",
            row => row.Current?.NotAfter.ToUnixTimeSeconds());
        Add("swarmnet_certificate_failures", "Consecutive failed attempts to get a certificate for the host",
            row => row.Failure is { } failure ? Math.Max(failure.Count, 1) : 0);

        void Add(string name, string help, Func<DomainCertificate, long?> read) =>
            meter.AddStateGauge(context, name, help, state =>
                from row in state.All(StoredKinds.Certificates).Values
                let value = read(row)
                where row.Source != CertificateSource.None && value is not null
                select new Measurement<long>(value.Value, LabelsOf(row)));
    }

    private static KeyValuePair<string, object?>[] LabelsOf(DomainCertificate row)
    {
        var (host, source) = (Label("host", row.Host), Label("source", Wire.Name(row.Source)));
        return row.Namespace.Length == 0 ? [host, source] : [Label("namespace", row.Namespace), host, source];
    }
}
