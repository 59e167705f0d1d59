using System.Runtime.CompilerServices;
using Orchestrator.Core.LogArchive;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.LogArchive;
using Orchestrator.Manager.Streams;

namespace Orchestrator.Manager.Api.Logs;

/// <summary>The archive's part of one log request: the selected containers, their lines and their gaps.</summary>
internal sealed class ArchivedLog
{
    /// <summary>The task of a notice that concerns none. Docker's client needs one for each line.</summary>
    public static readonly TaskId NoTask = new("archive");

    private readonly ArchiveView _view;
    private readonly StateSnapshot _state;
    private readonly LogOptions _options;
    private readonly LogSearch? _search;
    private readonly Dictionary<string, ArchivedSource> _sources;

    /// <param name="selects">the tasks of the request</param>
    public ArchivedLog(
        ArchiveView view, ManagerContext manager, LogOptions options, LogSearch? search,
        Func<ArchiveSource, bool> selects)
    {
        (_view, _state, _options, _search) = (view, manager.State, options, search);
        // An earlier namespace of this name belonged to another team.
        var created = _state.All(StoredKinds.Namespaces).GetValueOrDefault(manager.Namespace)?.Meta.CreatedAt;
        _sources = view.Sources.Where(source => selects(source.Source) && HasContainer(source.Source)
                && (!(source.Last.Begin < created) || _state.Service(new(source.Source.ServiceId)) is not null)
                && (HasPeriod || IsReadHere(source)))
            .DistinctBy(source => source.Source.Id).ToDictionary(source => source.Source.Id, StringComparer.Ordinal);
    }

    /// <summary>The request names a period, so it includes the tasks and services that are gone.</summary>
    public bool HasPeriod => _options.Since is not null || _search?.Until is not null;

    public bool IsEmpty => _sources.Count == 0;

    /// <summary>The size limit has dropped lines of the requested period, perhaps all.</summary>
    public bool HasDroppedLines => HasPeriod && _view.Displaced(_options.Since).Any();

    /// <summary>The time of the oldest line; null if there is none.</summary>
    public DateTimeOffset? Oldest => _sources.Values.Min(source => (DateTimeOffset?)source.Spans[0].From);

    /// <summary>Why the caller may not read some selected sources; null if none is hidden.</summary>
    public ApiException? Denial { get; private set; }

    private ILookup<string, ArchivedSource> ByTask =>
        field ??= _sources.Values.ToLookup(source => source.Source.TaskId, StringComparer.Ordinal);

    private ArchiveQuery Period => new(_view.Groups) { Since = _options.Since, Until = _search?.Until };

    /// <summary>Removes the <see cref="CommandOutput"/> that the caller may not read. Call it first.</summary>
    public async Task HideCommandsAsync(ManagerContext manager, CancellationToken ct)
    {
        if (ServicePrivileges.IsExempt(manager.Caller))
            return;
        var commands = await ArchivedCommands.FindAsync(manager, _sources.Values.Select(found => found.Source), ct);
        foreach (var service in commands.GroupBy(source => (Id: new ServiceId(source.ServiceId), source.Group.Name)))
        {
            if (CommandOutput.DenialOf(manager, service.Key.Id, service.Key.Name) is not { } denial)
                continue;
            Denial = denial;
            foreach (var source in service)
                _sources.Remove(source.Id);
        }
    }

    public ArchiveSource? Find(TaskId task) => ByTask[task.Value].FirstOrDefault()?.Source;

    /// <summary>Whether the task's node cannot have a requested line that the archive lacks.</summary>
    public bool HasAllOf(ServiceTask task, DateTimeOffset now)
    {
        // A minute covers the clocks' skew, and a last run of the container that has not arrived yet.
        var hasEnded = task.Status.State.IsTerminal() && task.Status.Timestamp < now.AddMinutes(-1);
        return task.Meta.CreatedAt.AddMinutes(-1) > _search?.Until
            || (!_options.AllContainers && ByTask[task.Key].Any(source =>
                (hasEnded && source.Last.IsComplete) || source.Last.To.AddSeconds(-1) > _search?.Until));
    }

    public void AdvanceMarks(LogMarks marks)
    {
        foreach (var last in _sources.Values.Select(source => source.Last))
            if (_state.Task(new TaskId(last.Source.TaskId)) is { } task)
                marks.Advance(task.Id, ContainerOf(last.Source), last.Stdout, last.Stderr);
    }

    /// <summary>The gaps that are known without reading a line.</summary>
    public IEnumerable<LogLine> Notices(DateTimeOffset now)
    {
        var general = _view.Displaced(HasPeriod ? _options.Since : OldestBegin)
            .Select(floor => $"the size limit of the log archive has dropped lines of {floor.Group.Name} up to "
                + ArchiveView.Text(floor.Time))
            .Concat(HasPeriod ? _view.Limitations() : []);
        foreach (var text in general)
            yield return Warning(NoTask, text, now);
        foreach (var source in _sources.Values)
        {
            var (task, last) = (new TaskId(source.Source.TaskId), source.Last);
            foreach (var hole in _view.Holes(source, Period))
                yield return Warning(task, ArchiveView.Describe(hole), hole.Time);
            // While the task exists, its node is asked for the rest.
            if (!last.IsComplete && _state.Task(task) is null && Period.Overlaps(last.To, last.To))
                yield return Warning(
                    task, $"lines after {ArchiveView.Text(last.To)} may be missing: its node has not sent them", now);
        }
    }

    public static LogLine Warning(TaskId task, string text, DateTimeOffset time) =>
        LogLine.Notice(task, text, time) with { IsWarning = true };

    /// <summary>With a tail, it starts shortly before it. Chunks of long lines are neither joined nor searched.
    /// </summary>
    public async IAsyncEnumerable<LogLine> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        if (IsEmpty)
            yield break;
        var query = Period with
        {
            Required = _search?.Substring ?? default, Matches = _search is null ? null : _search.Matches,
        };
        var starts = _options.Tail < 0 ? [] : await FindTailsAsync(query, ct);
        query = query with
        {
            StartOf = source => _sources.ContainsKey(source.Id) ? starts.GetValueOrDefault(source.Id) : null,
        };
        await foreach (var (source, record) in _view.ReadAsync(query, ct))
            if (record.Kind == RecordKind.Gap)
                yield return Warning(new(source.TaskId), ArchiveView.Describe(record), record.Time);
            else if (IsOfRequestedStream(record))
                yield return new LogLine
                {
                    TaskId = new(source.TaskId), Container = ContainerOf(source), Timestamp = record.Time,
                    Stream = record.Kind == RecordKind.Stdout ? LogStream.Stdout : LogStream.Stderr,
                    Text = record.Content,
                };
    }

    private DateTimeOffset OldestBegin =>
        _sources.Values.Select(source => source.Last.Begin).DefaultIfEmpty(DateTimeOffset.MaxValue).Min();

    private static string ContainerOf(ArchiveSource source) => source.IsSidecar ? source.Container : "";

    private bool HasContainer(ArchiveSource source) => _options.AllContainers
        || (_options.Container.Length == 0 ? !source.IsSidecar : source.Container == _options.Container);

    /// <summary>Without a period, only the tasks of the history are shown. Their nodes are better at a plain tail, and
    /// may have lines that have expired here.</summary>
    private bool IsReadHere(ArchivedSource source) => _state.Task(new TaskId(source.Source.TaskId)) is { } task
        && (_state.Node(task.NodeId) is not { IsReady: true }
            || ((_options.Tail < 0 || _search is not null) && source.Last.Begin > _view.Cutoff));

    private bool IsOfRequestedStream(ArchiveRecord record) =>
        record.Kind == RecordKind.Stdout ? _options.Stdout : record.Kind == RecordKind.Stderr && _options.Stderr;

    /// <returns>by source, the number after its last match that precedes the tail</returns>
    private async Task<Dictionary<string, long>> FindTailsAsync(ArchiveQuery query, CancellationToken ct)
    {
        var (starts, counts) = (new Dictionary<string, long>(), new Dictionary<string, long>());
        var backwards = query with
        {
            IsNewestFirst = true,
            StartOf = source => _sources.ContainsKey(source.Id) && !starts.ContainsKey(source.Id) ? 0 : null,
        };
        await foreach (var (source, record) in _view.ReadAsync(backwards, ct))
            if (IsOfRequestedStream(record) && record.Content.Span is [.., (byte)'\n']
                && _search?.Matches(record.Content) != false && ++counts.Entry(source.Id) > _options.Tail)
                starts.TryAdd(source.Id, record.Number + 1);
        return starts;
    }
}
