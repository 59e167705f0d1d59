using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Options;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Issues and renews the certificates for the domains of services, like cert-manager.</summary>
internal sealed partial class CertificateLoop(CertificateContext context, ILogger logger)
{
    /// <summary>The changes per transaction. One host's certificate record has at most about 60 KB.</summary>
    private const int BatchSize = 16;

    private static readonly TimeSpan UnexpectedErrorDelay = TimeSpan.FromMinutes(1);

    /// <summary>Timers do not notice when the host sleeps or its clock is set.</summary>
    private static readonly TimeSpan MaxSleep = TimeSpan.FromMinutes(10);

    private static readonly TableSet PlanTables =
        new(Table.Certificates, Table.AcmeAccounts, Table.InternalCas, Table.Namespaces);

    /// <summary>The desired certificates, by host. Computed again only when their inputs change.</summary>
    private SortedDictionary<string, DesiredCertificate>? _desired;
    private StateSnapshot _lastSeenState = StateSnapshot.Empty;

    public async Task RunAsync(CancellationToken ct)
    {
        await using var jobs = new AcmeJobs(context, logger);
        await new WatchLoop("certificates", context.Store, context.Time, logger).RunAsync(async token =>
        {
            try
            {
                return await ReconcileAsync(jobs, token);
            }
            catch (Exception e) when (e is not ProposalException
                && (e is not OperationCanceledException || !token.IsCancellationRequested))
            {
                // Every leader has the same state, so an unhandled exception would crash one daemon after another.
                LogUnexpected(logger, e);
                return new(UnexpectedErrorDelay);
            }
        }, ct);
    }

    private async Task<Requeue> ReconcileAsync(AcmeJobs jobs, CancellationToken ct)
    {
        jobs.RemoveFinished();
        var state = context.Store.Current;
        if (_desired is null || AffectsDesired(state))
            _desired = DesiredCertificate.Of(state);
        _lastSeenState = state;
        var plan = new CertificatePlan(state, _desired, context.Now);
        var recheckAt = await jobs.ReconcileAsync(state, plan, ct);
        Change[] changes = [.. AccountAndInternalCaChanges(state, plan).Take(BatchSize), .. plan.Changes];
        // A proposal is rejected only if a record has changed, and that change triggers the next reconciliation.
        foreach (var batch in changes.Chunk(BatchSize))
            await context.ProposeAsync(batch, ct);
        var dueAt = new[] { plan.DueAt, recheckAt }.Min(); // null if both are
        TimeSpan? sleep = dueAt - context.Now is { } left
            ? TimeSpan.FromTicks(Math.Clamp(left.Ticks, TimeSpan.TicksPerMillisecond, MaxSleep.Ticks))
            : null;
        return new(sleep, OnChange, jobs.Running);
    }

    /// <summary>Creates the ACME account or the internal CA on first use, and has that CA sign certificates.</summary>
    private IEnumerable<Change> AccountAndInternalCaChanges(StateSnapshot state, CertificatePlan plan)
    {
        var now = context.Now;
        if (ServedCertificates.AccountOf(state) is null && (plan.Orders.Any() || plan.RenewalChecks.Count > 0))
            yield return Change.Create(
                AcmeSignatures.NewAccount(CertificateSources.SettingsOf(state).DirectoryUrl, now));
        if (plan.ToSign.Count == 0)
            yield break;
        if (state.All(StoredKinds.InternalCas).GetValueOrDefault(InternalCa.OnlyKey) is not { } ca)
        {
            yield return Change.Create(InternalAuthority.Create(now));
            yield break;
        }
        foreach (var cert in plan.ToSign)
            yield return Change.Update(
                Sign(ca, cert, CertificateSources.SettingsOf(state), now) with { Meta = cert.Meta.Touched(now) });
    }

    private static DomainCertificate Sign(
        InternalCa ca, DomainCertificate cert, AcmeSettings settings, DateTimeOffset now)
    {
        try
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            return CertificateTransitions.Issued(
                cert, PemCertificate.Parse(InternalAuthority.Issue(ca, cert.Host, key, now))
                    .ToIssued(CertificateSource.Internal, [], key.ExportPkcs8PrivateKeyPem()));
        }
        catch (Exception e) when (e is ArgumentException or CryptographicException or InvalidDataException)
        {
            var error = new AcmeException($"the internal CA cannot sign the certificate: {e.Message}");
            return CertificateTransitions.Failed(cert, error, null, settings, now);
        }
    }

    /// <returns>whether to reconcile. If not, the state counts as seen</returns>
    private bool OnChange(StateChange change)
    {
        var state = context.Store.Current; // the change's snapshot may be older than the last one reconciled
        if (PlanTables.IsAffectedBy(change) || AffectsDesired(state))
            return true;
        _lastSeenState = state; // an old snapshot would keep its tasks in memory
        return false;
    }

    private bool AffectsDesired(StateSnapshot state)
    {
        if (StoredKinds.Acme.ChangedKeys(_lastSeenState, state).Any())
            return true;
        // A secret may provide the certificate for a host, but adds no host.
        if (_desired is not { Count: 0 } && StoredKinds.Secrets.ChangedKeys(_lastSeenState, state).Any())
            return true;
        if (!RouteIndex.HasRoutes(_lastSeenState) && !RouteIndex.HasRoutes(state))
            return false; // no service has a domain, so the services need no comparison
        return StoredKinds.Services.ChangedKeys(_lastSeenState, state)
            .Any(service => HasDomains(_lastSeenState, service.Key) || HasDomains(state, service.Key));
    }

    private static bool HasDomains(StateSnapshot state, string id) =>
        state.Services.GetValueOrDefault(id) is { } service && GatewayOptions.Domains.IsSet(service.Spec);

    [LoggerMessage(LogLevel.Error, "unexpected error with certificates, retrying in 1 minute")]
    private static partial void LogUnexpected(ILogger logger, Exception error);
}
