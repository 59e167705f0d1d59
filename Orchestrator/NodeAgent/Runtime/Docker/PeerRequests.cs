using System.Collections.Concurrent;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Pending requests for image copies from other nodes, which the node reports to the leader.</summary>
internal sealed class PeerRequests
{
    private readonly ConcurrentDictionary<TaskCompletionSource<string>, (PeerImage Image, string Tag)> _waiting = new();

    public Action Changed { get; set; } = static () => { };

    public IEnumerable<PeerImage> Images => _waiting.Values.Select(request => request.Image).Distinct();

    /// <returns>why there is no copy; empty once it has arrived</returns>
    public async Task<string> RequestAsync(PeerImage image, string tag, CancellationToken ct)
    {
        var outcome = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting[outcome] = (image, tag);
        try
        {
            Changed();
            return await outcome.Task.WaitAsync(ct);
        }
        finally
        {
            _waiting.TryRemove(outcome, out _);
            Changed();
        }
    }

    /// <param name="error">empty if the copy has arrived</param>
    public void Complete(string tag, string error)
    {
        foreach (var (outcome, request) in _waiting)
            if (request.Tag == tag)
                outcome.TrySetResult(error);
    }
}
