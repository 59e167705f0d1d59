using Orchestrator.Control.Usage;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Usage;

namespace Orchestrator.Executable.Composition;

/// <param name="getDispatcher">null unless this manager is the leader</param>
internal sealed class UsageSource(Func<Dispatcher?> getDispatcher, UsageRelay relay) : IUsageSource
{
    public Task<UsageSnapshot> ReadAsync(CancellationToken ct) =>
        getDispatcher() is { } dispatcher ? Task.FromResult(dispatcher.Usage) : relay.ReadAsync(ct);
}
