using Orchestrator.Control.Certificates;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Compares the stored certificate records (one per host) with the certificates that services request, like
/// cert-manager. Lists the work that is due: record changes, signing by the internal CA, ACME orders and renewal
/// checks. Pure.</summary>
internal sealed class CertificatePlan
{
    /// <summary>ACME orders (attempts) per namespace in 3 hours. Let's Encrypt allows 300 per account.</summary>
    public const int MaxAttempts = 100;

    public const int MaxAttemptsAtOtherCa = 1000;

    /// <summary>The limit of unused records per namespace. All removed namespaces share one such limit.</summary>
    public const int MaxUnused = 500;

    /// <summary>A due renewal may place this many orders in 3 hours even if its namespace is at the limit.</summary>
    private const int ExemptRenewalOrders = 5;

    /// <summary>After this many orders in an hour, there is no early retry: Let's Encrypt allows 5 failures.</summary>
    private const int MaxOrdersPerHour = 4;

    private static readonly TimeSpan KeptAfterExpiry = TimeSpan.FromDays(7);

    private readonly DateTimeOffset _now;
    private readonly AcmeSettings _settings;
    private readonly Dictionary<string, int> _recentOrderCounts = new(StringComparer.Ordinal);
    private readonly List<DomainCertificate> _orders = [];

    public CertificatePlan(
        StateSnapshot state, SortedDictionary<string, DesiredCertificate> desiredByHost, DateTimeOffset now)
    {
        (_now, _settings) = (now, CertificateSources.SettingsOf(state));
        var records = state.All(StoredKinds.Certificates);
        foreach (var record in records.Values)
            _recentOrderCounts[record.Namespace] = _recentOrderCounts.GetValueOrDefault(record.Namespace)
                + CertificateTransitions.RecentAttempts(record, now).Count();
        foreach (var (host, desired) in desiredByHost)
        {
            var old = records.GetValueOrDefault(host);
            var next = CertificateTransitions.Reconcile(
                old ?? new DomainCertificate { Host = host, Meta = ObjectMeta.New(now) }, desired, _settings, now);
            if (old is null)
                Changes.Add(Change.Create(next));
            else if (next != old)
                Update(next);
            else
                AddDueWork(old);
        }
        var unusedRecords = records.Values.Where(record => !desiredByHost.ContainsKey(record.Host));
        foreach (var unused in unusedRecords.GroupBy(record => Exists(record.Namespace) ? record.Namespace : null))
            ExpireUnused(unused, hasNamespace: unused.Key is not null);

        bool Exists(string ns) => ns.Length == 0 || state.All(StoredKinds.Namespaces).ContainsKey(ns);
    }

    /// <summary>Can be committed independently. Other work for a changed record waits for the next plan.</summary>
    public List<Change> Changes { get; } = [];

    /// <summary>Records that need a certificate from the internal CA.</summary>
    public List<DomainCertificate> ToSign { get; } = [];

    /// <summary>Renewals first, then the namespaces with the fewest recent orders.</summary>
    public IEnumerable<DomainCertificate> Orders =>
        _orders.OrderByDescending(IsRenewal).ThenBy(record => _recentOrderCounts[record.Namespace]);

    /// <summary>Records for which the CA's suggested renewal window (RFC 9773) must be fetched.</summary>
    public List<DomainCertificate> RenewalChecks { get; } = [];

    /// <summary>Records in backoff that may be retried as soon as requests to their domain reach the gateway.</summary>
    public List<DomainCertificate> Unreachable { get; } = [];

    /// <summary>When to plan again even if the state does not change; null for never.</summary>
    public DateTimeOffset? DueAt { get; private set; }

    private void AddDueWork(DomainCertificate record)
    {
        if (record.Source == CertificateSource.Internal)
            AddInternalWork(record);
        else if (record.Source == CertificateSource.Acme
            && CertificateSources.AcmeRejection(_settings, record.Host, record.Namespace) is null)
            AddAcmeWork(record);
    }

    private void AddInternalWork(DomainCertificate record)
    {
        if (!CertificateTransitions.NeedsCertificate(record, _now))
            RequeueAt(record.Current!.RenewAt);
        else if (record.Failure?.RetryAt > _now)
            RequeueAt(record.Failure.RetryAt);
        else
            ToSign.Add(record);
    }

    private void AddAcmeWork(DomainCertificate record)
    {
        if (CertificateTransitions.NeedsOrder(record, _settings, _now))
        {
            if (CertificateSources.StagingRejection(_settings, record, _now) is null)
                AddOrder(record);
            else
                RequeueAt(record.Current!.NotAfter); // the staging CA may replace a trusted one only after its expiry
            return;
        }
        RequeueAt(record.Current!.RenewAt);
        if (record.Current.Origin != _settings.DirectoryUrl)
            return; // only the issuing CA has renewal information
        if (record.Current.RenewalCheckAt <= _now)
            RenewalChecks.Add(record);
        else
            RequeueAt(record.Current.RenewalCheckAt);
    }

    /// <summary>An order waits during the backoff after a failure, and while its namespace is at the limit.</summary>
    private void AddOrder(DomainCertificate record)
    {
        if (record.Failure is { } failure && failure.RetryAt > _now
            && failure.SettingsVersion == _settings.Meta.Version)
        {
            WaitForRetry(record); // changed settings end the backoff
            return;
        }
        var limit = AcmeSettings.IsLetsEncrypt(_settings.DirectoryUrl) ? MaxAttempts : MaxAttemptsAtOtherCa;
        if (_recentOrderCounts[record.Namespace] < limit || IsExemptFromLimit(record))
            _orders.Add(record);
        else
        {
            RequeueAt(_now + TimeSpan.FromMinutes(1));
            var next = CertificateTransitions.AtOrderLimit(record, limit, _now);
            if (next != record)
                Update(next);
        }
    }

    /// <summary>If the domain did not reach the gateway, the order may be retried before its backoff ends.</summary>
    private void WaitForRetry(DomainCertificate record)
    {
        RequeueAt(record.Failure!.RetryAt);
        if (!record.Failure.IsUnreachable)
            return;
        DateTimeOffset? allowedAt =
            record.Attempts.Length >= MaxOrdersPerHour ? record.Attempts[^MaxOrdersPerHour].AddHours(1) : null;
        if (allowedAt > _now)
            RequeueAt(allowedAt);
        else
            Unreachable.Add(record);
    }

    private bool IsExemptFromLimit(DomainCertificate record) => record.Order is not null // an open order is continued
        || (IsRenewal(record) && CertificateTransitions.RecentAttempts(record, _now).Count() < ExemptRenewalOrders);

    private bool IsRenewal(DomainCertificate record) =>
        record.Current is { Source: CertificateSource.Acme } current && current.RenewAt <= _now;

    private void ExpireUnused(IEnumerable<DomainCertificate> records, bool hasNamespace)
    {
        var kept = 0;
        // ACME certificates are the hardest to replace, so they are kept first.
        foreach (var old in records.OrderByDescending(record => record.Current?.Source == CertificateSource.Acme)
            .ThenByDescending(record => record.Current?.NotAfter))
        {
            var next = CertificateTransitions.Unused(old);
            // A removed namespace keeps only its ACME certificate, which is in Standby if another source replaced it.
            if (!hasNamespace && next.Standby is { } standby)
                next = next with { Current = standby, Standby = null };
            var keepUntil = hasNamespace ? KeepUntil(next, kept < MaxUnused) : KeepOrphanUntil(next, kept < MaxUnused);
            if (keepUntil is null || keepUntil <= _now)
            {
                Changes.Add(Change.Delete(old));
                continue;
            }
            kept++;
            RequeueAt(keepUntil);
            if (next != old)
                Update(next);
        }
    }

    /// <summary>A removed namespace's ACME certificate is kept until it expires. Otherwise, recreating the namespace
    /// could hit the CA's rate limit for duplicate certificates.</summary>
    private static DateTimeOffset? KeepOrphanUntil(DomainCertificate record, bool isUnderLimit) =>
        isUnderLimit && record.Current is { Source: CertificateSource.Acme } ordered ? ordered.NotAfter : null;

    private static DateTimeOffset? KeepUntil(DomainCertificate record, bool isUnderLimit)
    {
        var expiry = record.Current?.NotAfter;
        // A private CA may issue certificates that last until the year 9999.
        var afterExpiry = expiry < DateTimeOffset.MaxValue - KeptAfterExpiry ? expiry + KeptAfterExpiry : expiry;
        // A record with recent orders is kept, or removing services would reset the namespace's rate limit.
        DateTimeOffset?[] deadlines =
        [
            record.Attempts.IsEmpty ? null : record.Attempts[^1] + CertificateTransitions.AttemptWindow,
            isUnderLimit ? afterExpiry : null,
            isUnderLimit ? record.Failure?.RetryAt : null,
        ];
        return deadlines.Max();
    }

    private void Update(DomainCertificate record) =>
        Changes.Add(Change.Update(record with { Meta = record.Meta.Touched(_now) }));

    private void RequeueAt(DateTimeOffset? time) => DueAt = DueAt is null || time < DueAt ? time : DueAt;
}
