using Orchestrator.Control.Store;
using Orchestrator.Core.Plugins;

namespace Orchestrator.Manager.Plugins;

/// <summary>Runs a manager's plugins from its own copy of the state, which is also what its API decides on.</summary>
internal sealed class PluginFollower(PluginHost host, StateStore store, IProposer proposer, TimeProvider time)
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    public async Task RunAsync(CancellationToken ct)
    {
        object? followed = null;
        try
        {
            await foreach (var _ in store.WatchAsync(0, ct))
            {
                if (followed is null && store.Current.All(StoredKinds.Plugins).IsEmpty)
                    continue;
                // A state that is being replayed may enable a plugin that was disabled long ago.
                while (followed is null && !await IsCurrentAsync(ct))
                    await Task.Delay(RetryPause, time, ct);
                var state = store.Current;
                if (state.All(StoredKinds.Plugins) is var table && !ReferenceEquals(table, followed))
                    host.Replicate(state.PluginsOn(NodeRole.Manager));
                followed = table;
            }
        }
        finally
        {
            host.Replicate(null);
        }
    }

    private async Task<bool> IsCurrentAsync(CancellationToken ct)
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
