using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Sessions;

namespace Orchestrator.NodeAgent.Clustering;

/// <summary>Follows CA rotations: keeps the node's trusted roots equal to the leader's, also after an outage.</summary>
/// <param name="replaced">called after the node's identity was replaced</param>
/// <param name="issuerChanged">called when <see cref="AcceptsIssuerOf"/> may give another result</param>
internal sealed partial class TrustReconciler(
    AgentContext agent, ManagerList managers, Action replaced, Action issuerChanged)
{
    private static readonly Backoff Retry = new(TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(30));

    private readonly ILogger _log = agent.Loggers.For("Agents.Joining.TrustKeeper");
    private readonly JoinClient _client = new(agent.Clock);
    private readonly Signal _settingsChanged = new(agent.Clock);
    private readonly Signal _mayHaveMissedRotation = new(agent.Clock);
    private readonly Lock _replacing = new();
    private volatile TrustSettings? _desired;
    private int _failedCatchUps;

    /// <summary>The desired issuer of this node's certificate, set only once its roots are trusted.</summary>
    private volatile string _issuer = "";

    /// <summary>Call only with the settings of a live session: stored ones may name a CA that was replaced.</summary>
    public void SetDesired(TrustSettings? settings)
    {
        _desired = settings;
        Volatile.Write(ref _failedCatchUps, 0);
        _settingsChanged.Set();
    }

    /// <summary>Triggers a check for a missed CA rotation if the error suggests one. A manager rejects a certificate by
    /// just disconnecting, so during a rotation a broken connection counts too.</summary>
    public void SessionFailed(Exception error)
    {
        var problem = PeerException.FindIn(error)?.Problem;
        var isRotating = agent.Identity.Current.Roots.Length > 1;
        var isBrokenConnection = error is not SessionException && problem != PeerProblem.Unreachable;
        if (problem == PeerProblem.WrongCluster || (isRotating && isBrokenConnection))
            _mayHaveMissedRotation.Set();
    }

    public bool AcceptsIssuerOf(NodeIdentity identity) => HasIssuer(identity, _issuer);

    /// <summary>Replaces the identity (certificate, key and roots), unless it is no longer the expected one.</summary>
    /// <exception cref="IOException">it cannot be stored</exception>
    public bool TryReplace(NodeIdentity expected, NodeIdentity next)
    {
        lock (_replacing)
        {
            if (agent.Identity.Current != expected)
            {
                next.Dispose();
                return false;
            }
            agent.Options.SaveIdentity(next);
            agent.Identity.Replace(next);
        }
        replaced();
        return true;
    }

    public async Task ReconcileAsync(CancellationToken ct)
    {
        while (true)
        {
            await _settingsChanged.WaitAsync(ct);
            if (_desired is { } desired && !IsApplied(desired))
                await Task.Delay(desired.MaxJitter * agent.Randomness.Next(), agent.Clock, ct);
            for (var failures = 1; !TryApply(); failures++)
                await Task.Delay(Retry.Delay(failures, agent.Randomness.Next()), agent.Clock, ct);
        }
    }

    /// <summary>Runs the checks that <see cref="SessionFailed"/> triggers.</summary>
    public async Task CatchUpAsync(CancellationToken ct)
    {
        while (true)
        {
            await _mayHaveMissedRotation.WaitAsync(ct);
            foreach (var manager in managers.Known)
                if (await TryCatchUpAsync(manager, LogLevel.Warning, ct))
                    break;
            var pause = Retry.Delay(Interlocked.Increment(ref _failedCatchUps), agent.Randomness.Next());
            await Task.Delay(pause, agent.Clock, ct);
        }
    }

    private bool IsApplied(TrustSettings desired)
    {
        var identity = agent.Identity.Current;
        return HasRoots(identity, desired) && HasIssuer(identity, desired.Issuer);
    }

    private static bool HasIssuer(NodeIdentity identity, string issuer) =>
        issuer.Length == 0 || issuer == identity.Tls.Issuer;

    /// <summary>The issuer of the node's own certificate stays trusted until that certificate is replaced.</summary>
    private static bool HasRoots(NodeIdentity identity, TrustSettings desired) =>
        identity.RootPems.ToHashSet(StringComparer.Ordinal).SetEquals(desired.Roots.Add(identity.CaPem));

    private bool TryApply()
    {
        var (identity, desired) = (agent.Identity.Current, _desired);
        if (desired is not null && !TryApplyRoots(identity, desired))
            return false;
        var issuer = desired?.Issuer ?? "";
        if (_issuer != issuer)
        {
            _issuer = issuer;
            issuerChanged();
        }
        return true;
    }

    private bool TryApplyRoots(NodeIdentity identity, TrustSettings desired)
    {
        if (!IsApplied(desired) && !agent.Options.MayTrust(desired.Roots))
            return false; // a manager waits until its Raft snapshot has these roots
        try
        {
            if (HasRoots(identity, desired))
                return true;
            if (!TryReplace(identity, identity.With(identity.CertificatePem, desired.Roots.Add(identity.CaPem))))
                return false;
            LogRootsChanged(agent.Identity.Current.Roots.Length);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            LogApplyFailed(e.Message);
            return false;
        }
    }

    /// <summary>Applies missed CA rotations from a manager, if the new CA chains to a trusted one.</summary>
    public async Task<bool> TryCatchUpAsync(string manager, LogLevel rejectionLevel, CancellationToken ct)
    {
        var identity = agent.Identity.Current;
        try
        {
            if (CaCatchUp.Apply(identity, await _client.CatchUpAsync(manager, identity, ct)) is not { } next)
                return false;
            (_desired, _issuer) = (null, ""); // these settings predate the rotation
            if (!TryReplace(identity, next))
                return false;
            LogCaughtUp(manager);
            return true;
        }
        catch (Exception e) when (e is JoinException or InvalidDataException or IOException
            or UnauthorizedAccessException)
        {
            var isExpected = e is JoinException { Failure: not JoinFailure.WrongToken }; // WrongToken means HTTP 403
            LogNotCaughtUp(isExpected ? LogLevel.Debug : rejectionLevel, manager, e.Message);
            return false;
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "CA rotation: the number of trusted CAs is now {Count}")]
    private partial void LogRootsChanged(int count);

    [LoggerMessage(Level = LogLevel.Warning, Message = "cannot follow the CA rotation, retrying: {Error}")]
    private partial void LogApplyFailed(string error);

    [LoggerMessage(Level = LogLevel.Information,
        Message = "this node missed a CA rotation, and has caught up through the manager at {Manager}")]
    private partial void LogCaughtUp(string manager);

    [LoggerMessage(Message = "cannot get the cluster's current CA from the manager at {Manager}: {Error}")]
    private partial void LogNotCaughtUp(LogLevel level, string manager, string error);
}
