using Orchestrator.Control.Certificates;
using Orchestrator.Control.Store;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>
/// Compares the stored certificates (one row per host) with those that services need (the demands), like cert-manager.
/// Lists the due work: row changes, signing by the internal CA, ACME orders (attempts) and renewal checks. Pure.
/// </summary>
internal sealed class CertificatePlan
{
    /// <summary>Orders per namespace within the rate limit's window. Let's Encrypt allows an account 300.</summary>
    public const int MaxAttempts = 100;

    public const int MaxAttemptsAtOtherCa = 1000;

    /// <summary>Unused rows kept for each namespace, and for all removed namespaces together.</summary>
    public const int MaxUnused = 500;

    /// <summary>A due renewal may make this many attempts per window even if its namespace is at the limit.</summary>
    private const int ExemptRenewalAttempts = 5;

    /// <summary>No early retry follows this many orders in an hour: Let's Encrypt allows five failures.</summary>
    private const int MaxAttemptsPerHour = 4;

    private static readonly TimeSpan KeptAfterExpiry = TimeSpan.FromDays(7);

    private readonly DateTimeOffset _now;
    private readonly AcmeSettings _settings;
    private readonly Dictionary<string, int> _attempts = new(StringComparer.Ordinal);
    private readonly List<DomainCertificate> _orders = [];

    public CertificatePlan(
        StateSnapshot state, SortedDictionary<string, CertificateDemand> demands, DateTimeOffset now)
    {
        (_now, _settings) = (now, CertificateSources.SettingsOf(state));
        var rows = state.All(StoredKinds.Certificates);
        foreach (var row in rows.Values)
            _attempts[row.Namespace] =
                _attempts.GetValueOrDefault(row.Namespace) + CertificateRows.RecentAttempts(row, now).Count();
        foreach (var (host, demand) in demands)
        {
            var old = rows.GetValueOrDefault(host);
            var next = CertificateRows.Reconcile(
                old ?? new DomainCertificate { Host = host, Meta = ObjectMeta.New(now) }, demand, _settings, now);
            if (old is null)
                Changes.Add(Change.Create(next));
            else if (next != old)
                Update(next);
            else
                AddDueWork(old);
        }
        var unusedRows = rows.Values.Where(row => !demands.ContainsKey(row.Host));
        foreach (var unused in unusedRows.GroupBy(row => Exists(row.Namespace) ? row.Namespace : null))
            ExpireUnused(unused, hasNamespace: unused.Key is not null);

        bool Exists(string ns) => ns.Length == 0 || state.All(StoredKinds.Namespaces).ContainsKey(ns);
    }

    /// <summary>Independent of each other. A changed row gets its work in the next plan.</summary>
    public List<Change> Changes { get; } = [];

    /// <summary>Rows that need a certificate from the internal CA.</summary>
    public List<DomainCertificate> Signatures { get; } = [];

    /// <summary>Renewals first, then the namespaces with the fewest recent attempts.</summary>
    public IEnumerable<DomainCertificate> Orders =>
        _orders.OrderByDescending(IsRenewal).ThenBy(row => _attempts[row.Namespace]);

    /// <summary>Rows for which the CA's suggested renewal window (RFC 9773) must be fetched.</summary>
    public List<DomainCertificate> RenewalChecks { get; } = [];

    /// <summary>Rows in backoff that may retry as soon as their domain reaches the gateway.</summary>
    public List<DomainCertificate> Unreachable { get; } = [];

    /// <summary>When the plan changes even without a state change; null for never.</summary>
    public DateTimeOffset? DueAt { get; private set; }

    private void AddDueWork(DomainCertificate row)
    {
        if (row.Source == CertificateSource.Internal)
            AddInternalWork(row);
        else if (row.Source == CertificateSource.Acme
            && CertificateSources.AcmeRefusal(_settings, row.Host, row.Namespace) is null)
            AddAcmeWork(row);
    }

    private void AddInternalWork(DomainCertificate row)
    {
        if (!CertificateRows.NeedsCertificate(row, _now))
            WakeAt(row.Current!.RenewAt);
        else if (row.Failure?.RetryAt > _now)
            WakeAt(row.Failure.RetryAt);
        else
            Signatures.Add(row);
    }

    private void AddAcmeWork(DomainCertificate row)
    {
        if (CertificateRows.NeedsOrder(row, _settings, _now))
        {
            if (CertificateSources.StagingRefusal(_settings, row, _now) is null)
                AddOrder(row);
            else
                WakeAt(row.Current!.NotAfter);
            return;
        }
        WakeAt(row.Current!.RenewAt);
        if (row.Current.Origin != _settings.DirectoryUrl)
            return; // only the issuing CA has renewal information
        if (row.Current.RenewalCheckAt <= _now)
            RenewalChecks.Add(row);
        else
            WakeAt(row.Current.RenewalCheckAt);
    }

    /// <summary>An order waits during the backoff after a failure, and while its namespace is at the limit.</summary>
    private void AddOrder(DomainCertificate row)
    {
        if (row.Failure is { } failure && failure.RetryAt > _now && failure.SettingsVersion == _settings.Meta.Version)
        {
            WaitForRetry(row); // changed settings end the backoff
            return;
        }
        var limit = AcmeSettings.IsLetsEncrypt(_settings.DirectoryUrl) ? MaxAttempts : MaxAttemptsAtOtherCa;
        if (_attempts[row.Namespace] < limit || IsExemptFromLimit(row))
            _orders.Add(row);
        else
        {
            WakeAt(_now + TimeSpan.FromMinutes(1));
            var next = CertificateRows.AtOrderLimit(row, limit, _now);
            if (next != row)
                Update(next);
        }
    }

    /// <summary>If the domain did not reach the gateway, the order may be retried before its backoff ends.</summary>
    private void WaitForRetry(DomainCertificate row)
    {
        WakeAt(row.Failure!.RetryAt);
        if (!row.Failure.IsUnreachable)
            return;
        DateTimeOffset? allowedAt =
            row.Attempts.Length >= MaxAttemptsPerHour ? row.Attempts[^MaxAttemptsPerHour].AddHours(1) : null;
        if (allowedAt > _now)
            WakeAt(allowedAt);
        else
            Unreachable.Add(row);
    }

    private bool IsExemptFromLimit(DomainCertificate row) => row.Order is not null // an open order is continued
        || (IsRenewal(row) && CertificateRows.RecentAttempts(row, _now).Count() < ExemptRenewalAttempts);

    private bool IsRenewal(DomainCertificate row) =>
        row.Current is { Source: CertificateSource.Acme } current && current.RenewAt <= _now;

    private void ExpireUnused(IEnumerable<DomainCertificate> rows, bool hasNamespace)
    {
        var kept = 0;
        // ACME certificates are the hardest to replace, so they are kept first.
        foreach (var old in rows.OrderByDescending(row => row.Current?.Source == CertificateSource.Acme)
            .ThenByDescending(row => row.Current?.NotAfter))
        {
            var next = CertificateRows.Unused(old);
            if (!hasNamespace && next.Spare is { } spare) // an ACME certificate that another source replaced
                next = next with { Current = spare, Spare = null };
            var end = hasNamespace ? KeepUntil(next, kept < MaxUnused) : KeepOrphanUntil(next, kept < MaxUnused);
            if (end is null || end <= _now)
            {
                Changes.Add(Change.Delete(old));
                continue;
            }
            kept++;
            WakeAt(end);
            if (next != old)
                Update(next);
        }
    }

    /// <summary>Keeps an ACME certificate: a recreated namespace would hit the CA's limit for duplicates.</summary>
    private static DateTimeOffset? KeepOrphanUntil(DomainCertificate row, bool isUnderLimit) =>
        isUnderLimit && row.Current is { Source: CertificateSource.Acme } ordered ? ordered.NotAfter : null;

    private static DateTimeOffset? KeepUntil(DomainCertificate row, bool isUnderLimit)
    {
        var expiry = row.Current?.NotAfter;
        // A private CA may issue certificates that last until the year 9999.
        var keptUntil = expiry < DateTimeOffset.MaxValue - KeptAfterExpiry ? expiry + KeptAfterExpiry : expiry;
        // A row with recent attempts stays, or removing services would reset the namespace's limit.
        DateTimeOffset?[] ends =
        [
            row.Attempts.IsEmpty ? null : row.Attempts[^1] + CertificateRows.AttemptWindow,
            isUnderLimit ? keptUntil : null,
            isUnderLimit ? row.Failure?.RetryAt : null,
        ];
        return ends.Max();
    }

    private void Update(DomainCertificate row) =>
        Changes.Add(Change.Update(row with { Meta = row.Meta.Touched(_now) }));

    private void WakeAt(DateTimeOffset? time) => DueAt = DueAt is null || time < DueAt ? time : DueAt;
}
