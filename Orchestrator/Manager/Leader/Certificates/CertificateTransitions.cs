using Orchestrator.Control.Certificates;
using static Orchestrator.Core.Primitives.TimeSpans;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>State transitions of a host's <see cref="DomainCertificate"/> record. A transition that changes nothing
/// returns an equal record. While a host uses another source, such as a secret, its ACME certificate is kept in
/// <see cref="DomainCertificate.Standby"/>, so switching back needs no new order. Pure.</summary>
internal static class CertificateTransitions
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
        DomainCertificate record, DesiredCertificate desired, AcmeSettings settings, DateTimeOffset now)
    {
        if (record.Namespace != desired.Namespace)
            record = Unused(record) with { Namespace = desired.Namespace, Failure = null, Attempts = [] };
        // Drop an ACME certificate that this namespace may not use. Another namespace may have ordered it.
        if (CertificateSources.DnsRejection(settings, record.Host, record.Namespace) is not null)
            record = record with
            {
                Current = record.Current?.Source == CertificateSource.Acme ? null : record.Current,
                Standby = null,
                Order = null,
            };
        if (record.Source != desired.Source)
            record = WithSource(record, desired.Source);
        if (desired.Custom is { Certificate: { } custom })
            return Issued(record, custom);
        if (desired.Custom is not null)
            return Blocked(record, desired.Custom.Problem!, now);
        return desired.Source == CertificateSource.Acme ? ReconcileAcme(record, settings, now) : record;
    }

    /// <summary>Clears the last failure, unless an unused host returns to ACME: recreating a service must not reset
    /// the backoff.</summary>
    private static DomainCertificate WithSource(DomainCertificate record, CertificateSource source) => record with
    {
        Source = source,
        IsRenewalRequested = false,
        Failure = (record.Source, source) is (CertificateSource.None, CertificateSource.Acme) ? record.Failure : null,
    };

    private static DomainCertificate ReconcileAcme(DomainCertificate record, AcmeSettings settings, DateTimeOffset now)
    {
        if (record.Standby is { } standby)
            record = record with { Current = standby.NotAfter > now ? standby : record.Current, Standby = null };
        if (record.Order is { } order && order.DirectoryUrl != settings.DirectoryUrl)
            record = record with { Order = null };
        if (CertificateSources.AcmeRejection(settings, record.Host, record.Namespace) is { } rejection)
            return Blocked(record, rejection, now);
        if (!NeedsOrder(record, settings, now))
            return record with { Failure = null };
        var stagingRejection = CertificateSources.StagingRejection(settings, record, now);
        return stagingRejection is null ? record : Blocked(record, stagingRejection, now);
    }

    /// <summary>Marks the host as unused, and drops a certificate and key that were copied from a secret.</summary>
    public static DomainCertificate Unused(DomainCertificate record)
    {
        if (record.Current?.Source == CertificateSource.Secret)
            record = record with { Current = record.Standby, Standby = null };
        // A backoff is kept. A failure without a retry time only reported why the host got no order.
        var failure = record.Failure?.RetryAt is null ? null : record.Failure;
        return record with { Source = CertificateSource.None, IsRenewalRequested = false, Failure = failure };
    }

    public static bool NeedsOrder(DomainCertificate record, AcmeSettings settings, DateTimeOffset now) =>
        record.Order is not null || NeedsCertificate(record, now)
        // A change of CA needs a new order, but the staging CA must not replace certificates that browsers trust.
        || (record.Current!.Origin != settings.DirectoryUrl
            && settings.DirectoryUrl != AcmeSettings.LetsEncryptStaging);

    public static bool NeedsCertificate(DomainCertificate record, DateTimeOffset now) =>
        record.IsRenewalRequested || record.Current?.Source != record.Source || record.Current.RenewAt <= now;

    public static DomainCertificate Issued(DomainCertificate record, IssuedCertificate certificate) => record with
    {
        Current = certificate,
        Standby = certificate.Source == CertificateSource.Acme ? null : StandbyOf(record),
        Order = null,
        Failure = null,
        IsRenewalRequested = false,
    };

    public static DomainCertificate WithAttempt(DomainCertificate record, DateTimeOffset now) =>
        record with { Attempts = [.. RecentAttempts(record, now), now] };

    public static IEnumerable<DateTimeOffset> RecentAttempts(DomainCertificate record, DateTimeOffset now) =>
        record.Attempts.Where(at => at + AttemptWindow > now);

    /// <summary>Records a failed order. The retry waits for both the backoff and the CA's rate limit.</summary>
    /// <param name="hint">why the leader cannot fetch the challenge; null if it can</param>
    public static DomainCertificate Failed(
        DomainCertificate record, AcmeException error, string? hint, AcmeSettings settings, DateTimeOffset now)
    {
        // A change of the settings restarts the backoff.
        var count = (record.Failure?.SettingsVersion == settings.Meta.Version ? record.Failure.Count : 0) + 1;
        var rateLimitDelay = error.IsRateLimit ? Min(error.RetryAfter ?? TimeSpan.Zero, MaxRateLimit) : TimeSpan.Zero;
        return record with
        {
            Order = error.IsTransient && record.Order is { Failures: < MaxOrderFailures - 1 } order
                ? order with { Failures = order.Failures + 1 }
                : null,
            Failure = new CertificateFailure
            {
                Error = hint is null ? error.Message : $"{hint}; {error.Message}",
                At = now,
                Count = count,
                RetryAt = now + Max(BackoffDelay(count, error, record.Current?.NotAfter - now), rateLimitDelay),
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
        if (timeToExpiry is not { } left)
            return delay;
        if (left > TimeSpan.Zero)
            return Min(delay, Max(left / 4, MinCappedBackoff));
        var sinceExpiry = -left;
        return sinceExpiry < UrgentAfterExpiry ? Min(delay, MaxCappedBackoff) : delay;
    }

    /// <summary>Records that the namespace is rate limited. Keeps the last error and the failure count.</summary>
    public static DomainCertificate AtOrderLimit(DomainCertificate record, int limit, DateTimeOffset now)
    {
        var error = $"this namespace has reached its limit of {limit} orders in {AttemptWindow.Hours} hours; the order "
            + "starts when the limit allows it";
        if (record.Failure is not { Count: > 0 } last)
            return Blocked(record, error, now);
        // Clearing the retry time marks the limit as reported, so the message is added only once.
        return last.RetryAt is null
            ? record
            : record with { Failure = last with { Error = $"{error}; last error: {last.Error}", RetryAt = null } };
    }

    /// <summary>Records a failure that retrying cannot fix, so it has no retry time.</summary>
    public static DomainCertificate Blocked(DomainCertificate record, string error, DateTimeOffset now) =>
        record.Failure?.Error == error ? record : record with { Failure = new() { Error = error, At = now } };

    private static IssuedCertificate? StandbyOf(DomainCertificate record) =>
        record.Current is { Source: CertificateSource.Acme, Origin: not AcmeSettings.LetsEncryptStaging }
            ? record.Current
            : record.Standby;
}
