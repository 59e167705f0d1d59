using System.Globalization;

namespace Orchestrator.Control.Store;

/// <summary>The events of certificates. Every version must derive the same events from a log entry.</summary>
internal static class CertificateEvents
{
    public static EventRule Rule { get; } = new(["issue", "renew", "fail"], Emit);

    private static void Emit(EventBatch batch, Change change)
    {
        if (change.Value is not DomainCertificate next)
            return;
        var old = batch.Before.All(StoredKinds.Certificates).GetValueOrDefault(change.Key);
        var attributes = EventRules.Named(next.Host, next.Namespace);
        if (next.Current is { } current && current.Chain != old?.Current?.Chain && next.Source == current.Source)
            batch.Add(Table.Certificates, old?.Current?.Source == current.Source ? "renew" : "issue", next.Host,
                attributes.Add("issuer", current.Issuer).Add(
                    "expires", current.NotAfter.UtcDateTime.ToString("s", CultureInfo.InvariantCulture) + "Z"));
        if (next.Failure is { Error: var error } failure
            && (failure.At, error) != (old?.Failure?.At, old?.Failure?.Error))
            batch.Add(Table.Certificates, "fail", next.Host, attributes.Add("error", EventRules.Truncate(error)));
    }
}
