using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>Lets a node follow its role: a manager's side runs beside its agent exactly while it should.</summary>
/// <param name="current">the node's membership; null while it has none</param>
internal sealed partial class RoleLoop(
    HostContext context, StoredNodeFile stateFile, Func<RunningNode?> current, ILogger logger)
{
    /// <summary>A sign of a change may have been lost.</summary>
    private static readonly TimeSpan LookPeriod = TimeSpan.FromSeconds(5);

    private static readonly Backoff Retry = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));

    private readonly ManagerPromotion _duty = new(context, logger);
    private readonly Signal _changed = new(context.Time);
    private readonly Chance _chance = new();

    /// <summary>The manager that another host runs. Two with one identity could vote twice, or both lead.</summary>
    private string? _clonedNode;

    /// <summary>The node's role may have changed.</summary>
    public void Look() => _changed.Set();

    /// <summary>Until cancelled.</summary>
    /// <param name="step">calls <see cref="StepAsync"/> in the node's turn</param>
    public async Task RunAsync(Func<CancellationToken, Task<bool>> step, CancellationToken ct)
    {
        for (var failures = 0; ;)
        {
            failures = await step(ct) ? 0 : failures + 1;
            await _changed.WaitAsync(failures == 0 ? LookPeriod : Retry.Delay(failures, _chance.Next()), ct);
        }
    }

    /// <returns>false when the node could not become what it should be</returns>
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
                    await _duty.RequireQuorumAsync(node.Identity, node.Manager!.Role.Others, ct);
                    stopping();
                    await DiscardLogAsync(node);
                    break;
            }
            // A worker never locks. The log goes first, because its key would become readable.
            if (!node.State.Manager && !context.Seal.IsAt(""))
            {
                _duty.Forget();
                context.Seal.Remove();
            }
            return true;
        }
        catch (Exception e) when (e is GroupException or PeerException or IOException or LogException
            or UnauthorizedAccessException)
        {
            LogNotAsItShould(logger, e.Message);
            return false;
        }
    }

    /// <summary>Starts the manager's side of an earlier run again, if there was one and its log is there.</summary>
    /// <exception cref="OptionException">an address that is stored or set cannot be used</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public async Task<(StoredNode State, RunningManager? Manager)> ResumeAsync(StoredNode state, LiveIdentity identity)
    {
        if (!state.Manager)
            return (state, null);
        if (await AdvertisedAddress.IsServedElsewhereAsync(state.AdvertiseAddress, identity, context.Time))
        {
            _clonedNode = state.NodeId;
            LogClone(logger, state.AdvertiseAddress);
            // The agent's refused sessions make the leader report the clone.
            var copy = state.Copy();
            copy.Managers = [state.AdvertiseAddress, .. state.Managers];
            return (copy, null);
        }
        var log = new DataPaths(context.Options.DataDirectory).Log;
        if (!RaftStorage.HoldsMember(log))
        {
            LogMissing(logger, log);
            return (state, null);
        }
        var setup = SetupOf(NodeSetup.AddressesOf(state, context.Options), state.Managers);
        var manager = await RunningManager.OpenAsync(setup, identity, context);
        state = Located(state, manager);
        if (manager.Role.IsAlone)
            await manager.Role.ReadyAsync();
        return (state, manager);
    }

    /// <summary>Starts a manager's side that asks to be taken into the group by itself.</summary>
    /// <param name="node">what was said when this host joined</param>
    /// <exception cref="GroupException">no manager that leads answers</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public async Task<(StoredNode State, RunningManager Manager)> BeginAsync(
        StoredNode node, LiveIdentity identity, ImmutableArray<string> managers, CancellationToken ct)
    {
        var addresses = await _duty.FindAddressesAsync(node, managers, ct);
        var manager = await _duty.BeginAsync(SetupOf(addresses, managers), identity, ct);
        var state = NodeSetup.StateOf(identity.Current, addresses, manager.EndPoint, node.Runtime);
        state.Managers = [.. managers];
        state.DataAddress = node.DataAddress;
        return (state, manager);
    }

    /// <param name="managers">known before there is an agent that knows more</param>
    public ManagerOptions SetupOf(AddressChoice addresses, IReadOnlyList<string> managers) => new(addresses)
    {
        Managers = () => current()?.KnownManagers ?? managers, Removed = Look,
    };

    /// <summary>Keeps where a manager is now; it tells the group itself.</summary>
    private StoredNode Located(StoredNode state, RunningManager manager)
    {
        if (state.AdvertiseAddress == manager.Address)
            return state;
        var located = state.Copy();
        (located.ListenAddress, located.AdvertiseAddress) = (manager.EndPoint.ToString(), manager.Address);
        stateFile.Save(located);
        LogMoved(logger, state.AdvertiseAddress, located.AdvertiseAddress);
        return located;
    }

    private async Task BecomeManagerAsync(RunningNode node, CancellationToken ct)
    {
        // What an earlier time as a manager has left is nobody's any more.
        if (!node.State.Manager)
            _duty.Forget();
        var (state, manager) = await BeginAsync(node.State, node.Identity, node.KnownManagers, ct);
        try
        {
            stateFile.Save(state);
        }
        catch
        {
            await manager.DisposeAsync();
            throw;
        }
        node.Become(state, manager);
    }

    /// <summary>The host stays a manager, so the next step, or the next daemon, joins as a new member.</summary>
    private async Task DiscardLogAsync(RunningNode node)
    {
        var manager = node.Manager!;
        LogReplacing(logger, manager.Role.Node.Status.LostData);
        node.Become(node.State, null);
        await _duty.EndAsync(manager);
        Look();
    }

    private async Task StopManagingAsync(RunningNode node)
    {
        var manager = node.Manager!;
        var state = node.State.Copy();
        state.Manager = false;
        state.Managers = [.. node.KnownManagers];
        stateFile.Save(state);
        node.Become(state, null);
        await _duty.EndAsync(manager);
    }

    [LoggerMessage(LogLevel.Warning,
        "cannot update this host's membership in the Raft group, retrying: {Why}")]
    private static partial void LogNotAsItShould(ILogger logger, string why);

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
