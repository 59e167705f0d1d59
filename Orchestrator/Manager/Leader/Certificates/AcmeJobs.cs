using Microsoft.Extensions.Logging;
using Orchestrator.Control.Certificates;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Owns the running <see cref="AcmeWork"/>: at most one job per host, and a limited number in total.</summary>
internal sealed partial class AcmeJobs(CertificateContext context, ILogger logger) : IAsyncDisposable
{
    public const int MaxJobs = 16;

    /// <summary>Renewal and reachability checks start only while fewer jobs run, so they never delay orders.</summary>
    private const int MaxJobsForChecks = 8;

    private static readonly TimeSpan MinRecheck = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan MaxRecheck = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterBug = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, Job> _jobs = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim _registration = new(1);

    /// <summary>For each host that the CA could not reach: when to check whether it has become reachable.</summary>
    private Dictionary<string, DateTimeOffset> _rechecks = new(StringComparer.Ordinal);

    public IEnumerable<Task> Running => _jobs.Values.Select(job => job.Task);

    /// <summary>Call it before reading the state, which then has the results of the removed jobs.</summary>
    public void RemoveFinished()
    {
        foreach (var (host, job) in _jobs.Where(job => job.Value.Task.IsCompleted).ToArray())
        {
            _jobs.Remove(host);
            job.Lifetime.Dispose();
        }
    }

    /// <returns>when a recheck is due next</returns>
    public async Task<DateTimeOffset?> ReconcileAsync(StateSnapshot state, CertificatePlan plan, CancellationToken ct)
    {
        var (settings, certs) = (CertificateSources.SettingsOf(state), state.All(StoredKinds.Certificates));
        foreach (var (host, job) in _jobs)
            if (job.SettingsVersion != settings.Meta.Version
                || certs.GetValueOrDefault(host)?.Source != CertificateSource.Acme)
                await job.Lifetime.CancelAsync();
        if (ServedCertificates.AccountOf(state) is not { } account)
            return null;
        var (work, now) = (new AcmeWork(context, settings, account, _registration, logger), context.Now);
        foreach (var cert in plan.Orders)
        {
            // A name and its wildcard share a TXT record, and some providers rewrite the whole zone for each change.
            var domain = settings.DnsDomainOf(cert.Host)?.Name;
            if (domain is null || _jobs.Values.All(job => job.DnsDomain != domain))
                Start(cert, MaxJobs, token => work.OrderAsync(cert, token), domain);
        }
        foreach (var cert in plan.RenewalChecks)
            Start(cert, MaxJobsForChecks, token => work.CheckRenewalAsync(cert, token));
        _rechecks = plan.Unreachable.ToDictionary(cert => cert.Host,
            cert => _rechecks.GetValueOrDefault(cert.Host, now + MinRecheck), StringComparer.Ordinal);
        foreach (var cert in plan.Unreachable.Where(cert => _rechecks[cert.Host] <= now))
            if (Start(cert, MaxJobsForChecks, token => work.RecheckAsync(cert, token)))
                _rechecks[cert.Host] = now + RecheckInterval(now - cert.Failure!.At);
        return _rechecks.Values.Where(at => at > now).Min(at => (DateTimeOffset?)at);

        bool Start(DomainCertificate cert, int limit, Func<CancellationToken, Task> run, string? domain = null)
        {
            if (_jobs.Count >= limit || _jobs.ContainsKey(cert.Host))
                return false;
            var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
            _jobs[cert.Host] = new(RunAsync(cert.Host, run, lifetime.Token), lifetime, settings.Meta.Version, domain);
            return true;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var job in _jobs.Values)
            await job.Lifetime.CancelAsync();
        await Task.WhenAll(Running);
        RemoveFinished();
        _registration.Dispose();
    }

    private static TimeSpan RecheckInterval(TimeSpan sinceFailure) =>
        TimeSpan.FromTicks(Math.Clamp(sinceFailure.Ticks / 10, MinRecheck.Ticks, MaxRecheck.Ticks));

    /// <summary>Never fails: no response of a CA may stop the daemon.</summary>
    private async Task RunAsync(string host, Func<CancellationToken, Task> run, CancellationToken ct)
    {
        await Task.Yield();
        var pause = PauseAfterError;
        try
        {
            await run(ct);
            return;
        }
        catch (ProposalException e)
        {
            LogNotStored(logger, host, e.Message);
        }
        catch (Exception e)
        {
            if (!ct.IsCancellationRequested)
                LogUnexpected(logger, host, e);
            pause = PauseAfterBug;
        }
        await Task.Delay(pause, context.Time, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(LogLevel.Debug, "cannot store the progress of the certificate for {Host}, retrying: {Error}")]
    private static partial void LogNotStored(ILogger logger, string host, string error);

    [LoggerMessage(LogLevel.Error, "unexpected error with the certificate for {Host}, retrying in 10 minutes")]
    private static partial void LogUnexpected(ILogger logger, string host, Exception error);

    private sealed record Job(Task Task, CancellationTokenSource Lifetime, ulong SettingsVersion, string? DnsDomain);
}
