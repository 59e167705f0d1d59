using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Backups;

/// <summary>Serves restic requests. A new request for the same backup or restore cancels the previous one.</summary>
/// <param name="volumes">null if the runtime has no volumes</param>
internal sealed class ResticAgent(IVolumeRuntime? volumes, string dataDirectory, TimeProvider time)
{
    private readonly Dictionary<string, ResticSession> _sessionsByRun = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    /// <summary>Replaces the daemon's <c>PATH</c> in the search for restic.</summary>
    public string? SearchPath { get; init; }

    public async Task ServeAsync(ResticStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        var home = Path.Combine(dataDirectory, "restic", Namespaces.FromStored(request.Access.Namespace));
        using var session = new ResticSession(request, stream, volumes, time);
        ResticSession? previous = null;
        lock (_gate)
            if (request.RunId.Length > 0)
            {
                // The stream of a former leader may still be open.
                _sessionsByRun.Remove(request.RunId, out previous);
                previous?.Cancel();
                _sessionsByRun[request.RunId] = session;
            }
        try
        {
            await session.RunAsync(previous?.Completion ?? Task.CompletedTask, home, SearchPath, ct);
        }
        finally
        {
            lock (_gate)
                if (_sessionsByRun.GetValueOrDefault(request.RunId) == session)
                    _sessionsByRun.Remove(request.RunId);
        }
    }
}
