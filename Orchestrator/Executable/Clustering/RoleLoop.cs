using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>Reconciles the node's role: starts or stops the manager that runs next to its agent. A manager's
/// <c>Replica</c> is its Raft member.</summary>
/// <param name="runningNode">returns null while this host is not in a cluster</param>
internal sealed partial class RoleLoop(
    HostContext context, StoredNodeFile stateFile, Func<RunningNode?> runningNode, ILogger logger)
{
    /// <summary>A periodic resync, in case a change notification was lost.</summary>
    private static readonly TimeSpan ResyncPeriod = TimeSpan.FromSeconds(5);

    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    private readonly ManagerPromotion _promotion = new(context, logger);
    private readonly Signal _changed = new(context.Time);
    private readonly Randomness _random = new();

    /// <summary>This node's ID if another host runs a manager with it. Clones could vote twice or both lead.</summary>
    private string? _clonedNode;

    public void Wake() => _changed.Set();

    /// <param name="step">calls <see cref="StepAsync"/> under the node's command lock</param>
    public async Task RunAsync(Func<CancellationToken, Task<bool>> step, CancellationToken ct)
    {
        for (var failures = 0; ;)
        {
            failures = await step(ct) ? 0 : failures + 1;
            await _changed.WaitAsync(
                failures == 0 ? context.Time.UntilNext(ResyncPeriod) : Retry.Delay(failures, _random.Next()), ct);
        }
    }

    /// <returns>false if the role change failed</returns>
    /// <param name="stopping">called before the node's manager is stopped</param>
    public async Task<bool> StepAsync(RunningNode node, Action stopping, CancellationToken ct)
    {
        try
        {
            switch (node.NextRoleStep())
            {
                case RoleStep.BecomeManager when node.State.NodeId != _clonedNode:
                    await BecomeManagerAsync(node, ct);
                    break;
                case RoleStep.StopManaging:
                    stopping();
                    await StopManagingAsync(node);
                    break;
                case RoleStep.ReplaceMember:
                    await _promotion.RequireQuorumAsync(node.Identity, node.Manager!.Replica.OtherManagers, ct);
                    stopping();
                    await DiscardLogAsync(node);
                    break;
            }
            // A worker must not use autolock; the empty unlock key means that it is off.
            // Turning it off would expose the key of a remaining Raft log, so that log is deleted first.
            if (!node.State.Manager && !context.Encryption.HasApplied(unlockKey: ""))
            {
                _promotion.DeleteData();
                context.Encryption.Remove();
            }
            return true;
        }
        catch (Exception e) when (e is GroupException or PeerException or IOException or LogException
            or UnauthorizedAccessException)
        {
            LogReconcileFailed(logger, e.Message);
            return false;
        }
    }

    /// <summary>Restarts the manager of an earlier run, if there was one and its Raft log exists.</summary>
    /// <exception cref="OptionException">an address that is stored or set cannot be used</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    public async Task<(StoredNode State, RunningManager? Manager)> ResumeAsync(StoredNode state, LiveIdentity identity)
    {
        if (!state.Manager)
            return (state, null);
        if (await AdvertisedAddress.IsServedElsewhereAsync(state.AdvertiseAddress, identity, context.Time))
        {
            _clonedNode = state.NodeId;
            LogClone(logger, state.AdvertiseAddress);
            // Connect the agent to the original manager. The leader rejects its sessions, and so reports the clone.
            return (state with { Managers = [state.AdvertiseAddress, .. state.Managers] }, null);
        }
        var log = context.Paths.Log;
        if (!RaftStorage.HasMemberState(log))
        {
            LogMissing(logger, log);
            return (state, null);
        }
        var setup = OptionsOf(NodeSetup.AddressesOf(state, context.Options), state.Managers);
        var manager = await RunningManager.OpenAsync(setup, identity, context);
        state = StoreAddress(state, manager);
        if (manager.Replica.IsOnlyMember)
            await manager.Replica.ReadyAsync();
        return (state, manager);
    }

    /// <summary>Starts a manager that requests to join the Raft group on its own.</summary>
    /// <param name="node">the settings given when this host joined</param>
    /// <exception cref="GroupException">no leader responds</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    public async Task<(StoredNode State, RunningManager Manager)> StartManagerAsync(
        StoredNode node, LiveIdentity identity, ImmutableArray<string> managers, CancellationToken ct)
    {
        var addresses = await _promotion.FindAddressesAsync(node, managers, ct);
        var manager = await _promotion.StartAsync(OptionsOf(addresses, managers), identity, ct);
        var state = NodeSetup.StateOf(identity.Current, addresses, manager.EndPoint, node.Runtime);
        return (state with { Managers = [.. managers], DataAddress = node.DataAddress }, manager);
    }

    /// <param name="managers">the addresses to use until the agent is running</param>
    public ManagerOptions OptionsOf(AddressChoice addresses, IReadOnlyList<string> managers) =>
        new(addresses, Managers: () => runningNode()?.KnownManagers ?? managers, Removed: Wake);

    /// <summary>Stores a changed manager address. The manager reports it to the Raft group itself.</summary>
    private StoredNode StoreAddress(StoredNode state, RunningManager manager)
    {
        if (state.AdvertiseAddress == manager.Address)
            return state;
        var updated = state with { ListenAddress = manager.EndPoint.ToString(), AdvertiseAddress = manager.Address };
        stateFile.Save(updated);
        LogMoved(logger, state.AdvertiseAddress, updated.AdvertiseAddress);
        return updated;
    }

    private async Task BecomeManagerAsync(RunningNode node, CancellationToken ct)
    {
        // Discard stale data from an earlier period as a manager.
        if (!node.State.Manager)
            _promotion.DeleteData();
        var (state, manager) = await StartManagerAsync(node.State, node.Identity, node.KnownManagers, ct);
        try
        {
            stateFile.Save(state);
        }
        catch
        {
            await manager.DisposeAsync();
            throw;
        }
        node.SetRole(state, manager);
    }

    /// <summary>Keeps the manager role, so the node rejoins as a new member at the next step or daemon start.</summary>
    private async Task DiscardLogAsync(RunningNode node)
    {
        var manager = node.Manager!;
        LogReplacing(logger, manager.Replica.Node.Status.LostData);
        node.SetRole(node.State, null);
        await _promotion.StopAndDeleteDataAsync(manager);
        Wake();
    }

    private async Task StopManagingAsync(RunningNode node)
    {
        var manager = node.Manager!;
        var state = node.State with { Manager = false, Managers = [.. node.KnownManagers] };
        stateFile.Save(state);
        node.SetRole(state, null);
        await _promotion.StopAndDeleteDataAsync(manager);
    }

    [LoggerMessage(LogLevel.Warning, "cannot update this host's membership in the Raft group, retrying: {Why}")]
    private static partial void LogReconcileFailed(ILogger logger, string why);

    [LoggerMessage(LogLevel.Warning, "this manager's Raft log is outdated, so it rejoins as a new member: {Why}")]
    private static partial void LogReplacing(ILogger logger, string why);

    [LoggerMessage(LogLevel.Error,
        "this host is a clone of the manager that runs at {Address}, so it does not act as a manager")]
    private static partial void LogClone(ILogger logger, string address);

    [LoggerMessage(LogLevel.Information, "this manager's address changed from {Old} to {New}")]
    private static partial void LogMoved(ILogger logger, string old, string @new);

    [LoggerMessage(LogLevel.Error,
        "this host is a manager, but its Raft log {Path} is missing: requesting to rejoin as a new member. If "
        + "this host was the only manager, restore a backup on an empty host")]
    private static partial void LogMissing(ILogger logger, string path);
}
