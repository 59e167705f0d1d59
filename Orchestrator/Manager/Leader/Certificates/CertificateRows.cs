using Orchestrator.Control.Certificates;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>
/// State transitions for the rows of the certificate table, which has one <see cref="DomainCertificate"/> per host. A
/// transition that changes nothing returns an equal record. While a host uses another source, such as a secret, its
/// ACME certificate is kept in <see cref="DomainCertificate.Spare"/>, so switching back needs no new order. Pure.
/// </summary>
internal static class CertificateRows
{
    private const int MaxOrderFailures = 3;

    /// <summary>How long an order attempt counts against its namespace's rate limit, as at Let's Encrypt.</summary>
    public static readonly TimeSpan AttemptWindow = TimeSpan.FromHours(3);

    /// <summary>At most four attempts in the first hour: Let's Encrypt allows five failed validations.</summary>
    private static readonly int[] BackoffMinutes = [1, 4, 15, 60, 240, 720, 1440];

    private static readonly TimeSpan MinCappedBackoff = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan MaxCappedBackoff = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxRateLimit = TimeSpan.FromDays(8);

    /// <summary>How long after expiry retries stay frequent. CAs block names that keep failing every hour.</summary>
    private static readonly TimeSpan UrgentAfterExpiry = TimeSpan.FromDays(30);

    /// <summary>Applies the namespace and certificate source that the services request. Orders nothing.</summary>
    public static DomainCertificate Reconcile(
        DomainCertificate row, CertificateDemand demand, AcmeSettings settings, DateTimeOffset now)
    {
        if (row.Namespace != demand.Namespace)
            row = Unused(row) with { Namespace = demand.Namespace, Failure = null, Attempts = [] };
        // Drop an ACME certificate that this namespace may not use: it can be left over from another one's service.
        if (CertificateSources.DnsRefusal(settings, row.Host, row.Namespace) is not null)
            row = row with
            {
                Current = row.Current?.Source == CertificateSource.Acme ? null : row.Current,
                Spare = null,
                Order = null,
            };
        if (row.Source != demand.Source)
            row = WithSource(row, demand.Source);
        if (demand.Custom is { } custom)
            return custom.Certificate is null ? Blocked(row, custom.Problem!, now) : Issued(row, custom.Certificate);
        return demand.Source == CertificateSource.Acme ? ReconcileAcme(row, settings, now) : row;
    }

    /// <summary>Clears the failure, except from None to ACME: recreating a service must not reset backoff.</summary>
    private static DomainCertificate WithSource(DomainCertificate row, CertificateSource source) => row with
    {
        Source = source,
        IsRenewalRequested = false,
        Failure = (row.Source, source) is (CertificateSource.None, CertificateSource.Acme) ? row.Failure : null,
    };

    private static DomainCertificate ReconcileAcme(DomainCertificate row, AcmeSettings settings, DateTimeOffset now)
    {
        if (row.Spare is { } spare)
            row = row with { Current = spare.NotAfter > now ? spare : row.Current, Spare = null };
        if (row.Order is { } order && order.DirectoryUrl != settings.DirectoryUrl)
            row = row with { Order = null };
        if (CertificateSources.AcmeRefusal(settings, row.Host, row.Namespace) is { } refusal)
            return Blocked(row, refusal, now);
        if (!NeedsOrder(row, settings, now))
            return row with { Failure = null };
        return CertificateSources.StagingRefusal(settings, row, now) is { } reason ? Blocked(row, reason, now) : row;
    }

    /// <summary>Marks the host as unused, and drops a certificate and key that were copied from a secret.</summary>
    public static DomainCertificate Unused(DomainCertificate row) =>
        (row.Current?.Source == CertificateSource.Secret ? row with { Current = row.Spare, Spare = null } : row) with
        {
            Source = CertificateSource.None,
            IsRenewalRequested = false,
            Failure = row.Failure?.RetryAt is null ? null : row.Failure,
        };

    public static bool NeedsOrder(DomainCertificate row, AcmeSettings settings, DateTimeOffset now) =>
        row.Order is not null || NeedsCertificate(row, now)
        // Trying the staging CA must not replace certificates that browsers trust.
        || (row.Current!.Origin != settings.DirectoryUrl && settings.DirectoryUrl != AcmeSettings.LetsEncryptStaging);

    public static bool NeedsCertificate(DomainCertificate row, DateTimeOffset now) =>
        row.IsRenewalRequested || row.Current?.Source != row.Source || row.Current.RenewAt <= now;

    public static DomainCertificate Issued(DomainCertificate row, IssuedCertificate certificate) => row with
    {
        Current = certificate,
        Spare = certificate.Source == CertificateSource.Acme ? null : SpareOf(row),
        Order = null,
        Failure = null,
        IsRenewalRequested = false,
    };

    public static DomainCertificate WithAttempt(DomainCertificate row, DateTimeOffset now) =>
        row with { Attempts = [.. RecentAttempts(row, now), now] };

    public static IEnumerable<DateTimeOffset> RecentAttempts(DomainCertificate row, DateTimeOffset now) =>
        row.Attempts.Where(at => at + AttemptWindow > now);

    /// <summary>Records a failed order. The retry waits for both the backoff and the CA's rate limit.</summary>
    /// <param name="hint">why the leader cannot fetch the challenge; null if it can</param>
    public static DomainCertificate Failed(
        DomainCertificate row, AcmeException error, string? hint, AcmeSettings settings, DateTimeOffset now)
    {
        // A change of the settings restarts the backoff.
        var count = (row.Failure?.SettingsVersion == settings.Meta.Version ? row.Failure.Count : 0) + 1;
        var rateLimitDelay = error.IsRateLimit ? Min(error.RetryAfter ?? TimeSpan.Zero, MaxRateLimit) : TimeSpan.Zero;
        return row with
        {
            Order = error.IsTransient && row.Order is { Failures: < MaxOrderFailures - 1 } order
                ? order with { Failures = order.Failures + 1 }
                : null,
            Failure = new CertificateFailure
            {
                Error = hint is null ? error.Message : $"{hint}; {error.Message}",
                At = now,
                Count = count,
                RetryAt = now + Max(BackoffDelay(count, error, row.Current?.NotAfter - now), rateLimitDelay),
                IsRateLimited = rateLimitDelay > TimeSpan.Zero,
                IsUnreachable = hint is not null,
                SettingsVersion = settings.Meta.Version,
            },
        };
    }

    /// <summary>The delay is capped after a transient error, and near expiry to leave time for more attempts.</summary>
    private static TimeSpan BackoffDelay(int failures, AcmeException error, TimeSpan? timeToExpiry)
    {
        var delay = TimeSpan.FromMinutes(BackoffMinutes[Math.Min(failures, BackoffMinutes.Length) - 1]);
        delay = Max(delay, Min(error.RetryAfter ?? TimeSpan.Zero, MaxCappedBackoff));
        if (error is { IsTransient: true, IsRateLimit: false })
            delay = Min(delay, MaxCappedBackoff);
        if (timeToExpiry is { } left && left > -UrgentAfterExpiry)
            delay = Min(delay, left > TimeSpan.Zero ? Max(left / 4, MinCappedBackoff) : MaxCappedBackoff);
        return delay;
    }

    /// <summary>Records that the namespace is rate limited. Keeps the last error and the failure count.</summary>
    public static DomainCertificate AtOrderLimit(DomainCertificate row, int limit, DateTimeOffset now)
    {
        var error = $"this namespace has reached its limit of {limit} orders in {AttemptWindow.Hours} hours; the order "
            + "starts when the limit allows it";
        if (row.Failure is not { Count: > 0 } last)
            return Blocked(row, error, now);
        // Clearing the retry time marks the limit as reported, so the message is added only once.
        return last.RetryAt is null
            ? row
            : row with { Failure = last with { Error = $"{error}; last error: {last.Error}", RetryAt = null } };
    }

    /// <summary>Records a failure that retrying cannot fix, so it has no retry time.</summary>
    public static DomainCertificate Blocked(DomainCertificate row, string error, DateTimeOffset now) =>
        row.Failure?.Error == error ? row : row with { Failure = new CertificateFailure { Error = error, At = now } };

    private static IssuedCertificate? SpareOf(DomainCertificate row) =>
        row.Current is { Source: CertificateSource.Acme, Origin: not AcmeSettings.LetsEncryptStaging }
            ? row.Current
            : row.Spare;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
