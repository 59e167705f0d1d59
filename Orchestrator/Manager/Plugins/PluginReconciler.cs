using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Plugins;

/// <summary>Runs the plugins that are enabled in this manager's copy of the state, which its API also uses.</summary>
internal sealed class PluginReconciler(PluginHost host, StateStore store, IProposer proposer, TimeProvider time)
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    public async Task RunAsync(CancellationToken ct)
    {
        object? applied = null; // the plugin table that the host last received
        try
        {
            await foreach (var _ in store.WatchAsync(0, ct))
            {
                if (applied is null && store.Current.All(StoredKinds.Plugins).IsEmpty)
                    continue;
                // A state that is being replayed may enable a plugin that was disabled long ago.
                while (applied is null && !await HasCaughtUpAsync(ct))
                    await Task.Delay(RetryPause, time, ct);
                var state = store.Current;
                var table = state.All(StoredKinds.Plugins);
                if (!ReferenceEquals(table, applied))
                    host.SetFromRaftState(state.PluginsOn(NodeRole.Manager));
                applied = table;
            }
        }
        finally
        {
            host.SetFromRaftState(null);
        }
    }

    private async Task<bool> HasCaughtUpAsync(CancellationToken ct)
    {
        try
        {
            return await proposer.TryReadBarrierAsync(BarrierTimeout, time, ct);
        }
        catch (ProposalException e) when (e.Failure != ProposalFailure.ShuttingDown)
        {
            return false;
        }
    }
}
