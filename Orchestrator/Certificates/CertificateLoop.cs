using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orchestrator.Allocation.Domains;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Primitives;
using Orchestrator.Security;
using Orchestrator.Store;

namespace Orchestrator.Certificates;

/// <summary>Carries out each <see cref="CertificatePlan"/> while this manager leads.</summary>
internal sealed partial class CertificateLoop(CertificateContext context, ILogger logger)
{
    /// <summary>Changes in one transaction; a row has at most about 60 KB.</summary>
    private const int BatchSize = 16;

    private static readonly TimeSpan PauseAfterError = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseAfterBug = TimeSpan.FromMinutes(1);

    /// <summary>Timers do not notice when the host sleeps or its clock is set.</summary>
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMinutes(10);

    private SortedDictionary<string, CertificateDemand>? _demands;
    private StateSnapshot _state = StateSnapshot.Empty;

    /// <summary>Until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        await using var jobs = new AcmeJobs(context, logger);
        while (true)
        {
            DateTimeOffset? dueAt;
            try
            {
                dueAt = await StepAsync(jobs, ct);
            }
            catch (ProposalException e)
            {
                LogNotStored(logger, e.Message);
                dueAt = context.Now + PauseAfterError;
            }
            catch (Exception e) when (e is not OperationCanceledException || !ct.IsCancellationRequested)
            {
                // Every leader has the same state, so an exception would end one daemon after another.
                LogUnexpected(logger, e);
                await Task.Delay(PauseAfterBug, context.Time, ct);
                continue;
            }
            await WaitAsync(jobs, dueAt, ct);
        }
    }

    /// <returns>when the next step is due even if nothing changes</returns>
    private async Task<DateTimeOffset?> StepAsync(AcmeJobs jobs, CancellationToken ct)
    {
        jobs.Collect();
        var state = context.Store.Current;
        if (_demands is null || StateDifference.Between(_state, state).Any(key => ChangesDemand(key, state)))
            _demands = CertificateDemand.Of(state);
        _state = state;
        var plan = new CertificatePlan(state, _demands, context.Now);
        var recheckAt = await jobs.FollowAsync(state, plan, ct);
        Change[] changes = [.. KeysAndSignatures(state, plan).Take(BatchSize), .. plan.Changes];
        // A refusal means that a row has changed, which starts the next step.
        foreach (var batch in changes.Chunk(BatchSize))
            await context.ProposeAsync(batch, ct);
        return plan.DueAt is null || recheckAt < plan.DueAt ? recheckAt : plan.DueAt;
    }

    private IEnumerable<Change> KeysAndSignatures(StateSnapshot state, CertificatePlan plan)
    {
        var now = context.Now;
        if (ServedCertificates.AccountOf(state) is null && (plan.Orders.Any() || plan.RenewalChecks.Count > 0))
            yield return Change.Create(
                AcmeSignatures.NewAccount(CertificateSources.SettingsOf(state).DirectoryUrl, now));
        if (plan.Signatures.Count == 0)
            yield break;
        if (state.All(StoredKinds.InternalCas).GetValueOrDefault(InternalCa.OnlyKey) is not { } ca)
        {
            yield return Change.Create(InternalAuthority.Create(now));
            yield break;
        }
        foreach (var row in plan.Signatures)
            yield return Change.Update(
                Sign(ca, row, CertificateSources.SettingsOf(state), now) with { Meta = row.Meta.Touched(now) });
    }

    /// <returns>the row with a certificate or a failure</returns>
    private static DomainCertificate Sign(
        InternalCa ca, DomainCertificate row, AcmeSettings settings, DateTimeOffset now)
    {
        try
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            return CertificateRows.Issued(row, PemCertificate.Parse(InternalAuthority.Issue(ca, row.Host, key, now))
                .ToIssued(CertificateSource.Internal, [], key.ExportPkcs8PrivateKeyPem()));
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException or InvalidDataException)
        {
            var error = new AcmeException($"the internal CA cannot sign the certificate: {e.Message}");
            return CertificateRows.Failed(row, error, null, settings, now);
        }
    }

    /// <summary>Until the state changes in a way that matters, a job ends, or the time has come.</summary>
    private async Task WaitAsync(AcmeJobs jobs, DateTimeOffset? dueAt, CancellationToken ct)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var sleep = dueAt is { } at
            ? TimeSpan.FromTicks(
                Math.Clamp((at - context.Now).Ticks, TimeSpan.TicksPerMillisecond, LongestSleep.Ticks))
            : Timeout.InfiniteTimeSpan;
        Task[] waits = [WatchAsync(done.Token), Task.Delay(sleep, context.Time, done.Token)];
        await Task.WhenAny([.. waits, .. jobs.Running]);
        await done.CancelAsync();
        await Task.WhenAll(waits).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ct.ThrowIfCancellationRequested();
    }

    private async Task WatchAsync(CancellationToken ct)
    {
        await foreach (var (state, keys) in context.Store.WatchAsync(_state.Index, ct))
        {
            if (keys is not { } changed || changed.Any(key => ChangesDemand(key, state) || key.Table
                is Table.Certificates or Table.AcmeAccounts or Table.InternalCas or Table.Namespaces))
                return;
            // An old snapshot would keep its tasks in memory.
            _state = state;
        }
    }

    private bool ChangesDemand(ChangedKey key, StateSnapshot state)
    {
        if (key.Table != Table.Services)
            return key.Table == Table.AcmeSettings || (key.Table == Table.Secrets && _demands is not { Count: 0 });
        return HasDomains(_state) || HasDomains(state);

        bool HasDomains(StateSnapshot one) =>
            one.Services.GetValueOrDefault(key.Key) is { } service && GatewayOptions.Domains.IsSet(service.Spec);
    }

    [LoggerMessage(LogLevel.Debug, "cannot store certificates, retrying: {Error}")]
    private static partial void LogNotStored(ILogger logger, string error);

    [LoggerMessage(LogLevel.Error, "unexpected error with certificates, retrying in 1 minute")]
    private static partial void LogUnexpected(ILogger logger, Exception error);
}
