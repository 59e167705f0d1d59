using System.Collections.Concurrent;
using TaskMap = Orchestrator.Core.Primitives.Collections.SortedMap<Orchestrator.Core.Model.ServiceTask>;

namespace Orchestrator.Manager.Sessions.Secrets;

/// <summary>Fetches an agent session's secrets from plugins in the background, so no assignment is delayed.</summary>
/// <param name="wake">called from any thread when there is a result</param>
internal sealed class SessionSecrets(NodeId node, SecretFetcher fetcher, Action wake) : IAsyncDisposable
{
    /// <summary>Keeps a frame below 16 MiB.</summary>
    private const int MaxPerFrame = 32;

    private readonly Dictionary<(TaskId Task, FileId Secret), Task> _fetches = [];
    private readonly ConcurrentQueue<ProvidedSecret> _results = new();
    private readonly CancellationTokenSource _stop = new();
    private TaskMap? _tasks;

    /// <param name="state">the agent has been sent the tasks of this state</param>
    /// <returns>the results that have arrived since the last call</returns>
    public IEnumerable<SecretOrConfigSet> Next(StateSnapshot state)
    {
        var tasks = state.TasksOn(node);
        if (!ReferenceEquals(tasks, _tasks))
        {
            _tasks = tasks;
            ReconcileFetches(state, tasks);
        }
        var results = new List<ProvidedSecret>();
        while (_results.TryDequeue(out var result))
            results.Add(result);
        return results.Chunk(MaxPerFrame).Select(chunk => new SecretOrConfigSet { Provided = [.. chunk] });
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAndWaitAsync(_fetches.Values);
        _stop.Dispose();
    }

    private void ReconcileFetches(StateSnapshot state, TaskMap tasks)
    {
        foreach (var (key, fetch) in _fetches)
            if (fetch.IsCompleted && !(state.Task(key.Task) is { } task && SecretFetcher.NeedsValues(task)))
                _fetches.Remove(key);
        foreach (var task in tasks.Values.Where(SecretFetcher.NeedsValues))
            foreach (var secret in DriverSecrets.Of(state, state.SpecOf(task).Template))
                if (!_fetches.ContainsKey((task.Id, secret.Id)))
                    _fetches[(task.Id, secret.Id)] = fetcher.RunAsync(task.Id, secret, Add, _stop.Token);
    }

    private void Add(ProvidedSecret result)
    {
        _results.Enqueue(result);
        wake();
    }
}
