namespace Orchestrator.Control.Certificates;

public enum CertificateState
{
    /// <summary>There is no certificate from the desired source yet, and no attempt has failed.</summary>
    Pending,

    Valid,

    /// <summary>From Let's Encrypt's test CA, which clients do not trust.</summary>
    Staging,

    /// <summary>Valid, but a user's certificate is close to its expiry, or a renewal is long overdue.</summary>
    Expiring,

    /// <summary>The last attempt failed. An earlier certificate may still be served.</summary>
    Failing,

    Expired,

    /// <summary>No service needs it.</summary>
    Unused,
}

public sealed record CertificateStatus(string Host, CertificateState State)
{
    public CertificateSource Source { get; init; }

    /// <summary>The issuer of the served certificate; empty if there is none.</summary>
    public string Issuer { get; init; } = "";

    /// <summary>The expiry of the served certificate; null if there is none.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    public string Error { get; init; } = "";

    /// <summary>The next retry or renewal; null if none is scheduled.</summary>
    public DateTimeOffset? NextAttempt { get; init; }
}

/// <summary>The status of certificates for the API, <c>explain</c>, <c>doctor</c> and metrics. Pure.</summary>
public static class CertificateStatuses
{
    private static readonly TimeSpan ExpiryWarning = TimeSpan.FromDays(14);

    /// <param name="state">a namespace's view hides the certificates of other namespaces</param>
    /// <param name="host">the host of a route with TLS</param>
    public static CertificateStatus Of(StateSnapshot state, string host, DateTimeOffset now) =>
        state.All(StoredKinds.Certificates).GetValueOrDefault(host) is { } row && IsVisible(state, row)
            ? Of(row, now)
            : new CertificateStatus(host, CertificateState.Pending);

    public static CertificateStatus Of(DomainCertificate row, DateTimeOffset now) => new(row.Host, StateOf(row, now))
    {
        Source = row.Source == CertificateSource.None ? row.Current?.Source ?? row.Source : row.Source,
        Issuer = row.Current?.Issuer ?? "",
        ExpiresAt = row.Current?.NotAfter,
        Error = row.Failure?.Error ?? "",
        NextAttempt = NextAttemptOf(row),
    };

    public static bool IsVisible(StateSnapshot state, DomainCertificate row) =>
        state.Scope is null || state.Scope == row.Namespace;

    private static DateTimeOffset? NextAttemptOf(DomainCertificate row)
    {
        if (row.Source == CertificateSource.None)
            return null;
        if (row.Failure is { } failure)
            return failure.RetryAt;
        return row.Current is { } current && current.Source == row.Source ? current.RenewAt : null;
    }

    private static CertificateState StateOf(DomainCertificate row, DateTimeOffset now)
    {
        if (row.Source == CertificateSource.None)
            return CertificateState.Unused;
        if (row.Current?.NotAfter <= now)
            return CertificateState.Expired;
        if (row.Failure is not null)
            return CertificateState.Failing;
        if (row.Current is not { } current || current.Source != row.Source)
            return CertificateState.Pending;
        if (current.Origin == AcmeSettings.LetsEncryptStaging)
            return CertificateState.Staging;
        var remaining = current.NotAfter - now;
        return remaining < ExpiryWarning && remaining < (current.NotAfter - current.NotBefore) / 6
            ? CertificateState.Expiring
            : CertificateState.Valid;
    }
}
