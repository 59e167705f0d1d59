using System.Globalization;
using System.Text;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Services;

/// <summary>
/// Runs a scenario file: prose, and <c>&gt;</c> commands, each followed by its events with the elapsed seconds.
/// <list type="bullet">
/// <item><c>node NAME label.zone=a availability=drain state=down …</c> adds a node or changes it; <c>leave NAME</c> removes it</item>
/// <item><c>cluster label.NAME=VALUE …</c> changes the cluster settings</item>
/// <item><c>image NAME [prepares=3] [fails|completes|rejects]=AFTER [says="out of memory"] [stops=2] [unready=true]</c>: what its tasks do, in seconds</item>
/// <item><c>service NAME replicas=3 mode=global|job|global-job …</c>, <c>update NAME …</c>: see <see cref="LifecycleSettings"/>;
/// <c>secret NAME</c> creates or rotates a secret;
/// <c>rollback NAME</c>, <c>promote NAME</c>, <c>abort NAME</c>, <c>remove NAME</c></item>
/// <item><c>kill NAME.SLOT</c>: the task's process fails; <c>delete NAME.SLOT</c>: a user deletes the pod</item>
/// <item><c>reboot NODE</c>: the node reports that a reboot ended its running tasks</item>
/// <item><c>deploy NAME …</c>: an update that is part of a deployment</item>
/// <item><c>fence NODE</c>: the node reports that it stopped its exclusive tasks</item>
/// <item><c>leader</c>: a leader change; the new leader knows only the stored state</item>
/// <item><c>away SECONDS</c>: time passes without a leader; <c>run SECONDS</c>: controllers and agents run</item>
/// <item><c>tasks NAME</c>: lists the service's tasks, newest first within a slot</item>
/// </list>
/// </summary>
internal sealed class LifecycleStory
{
    private readonly ControlPlane _plane = new();
    private readonly DateTimeOffset _began;
    private readonly Dictionary<string, ImageLife> _images = [];
    private readonly Dictionary<string, string> _shown = [];
    private readonly Dictionary<TaskId, DateTimeOffset> _stopping = [];
    private readonly StringBuilder _output = new();

    private LifecycleStory()
    {
        _began = _plane.Now;
    }

    public static string Play(string text)
    {
        var story = new LifecycleStory();
        return StoryWords.Play(text, story._output, story.Do);
    }

    private void Do(string[] words)
    {
        var settings = StoryWords.Settings(words);
        switch (words)
        {
            case ["node", var name, ..]: ChangeNode(name, settings); break;
            case ["cluster", ..]: ChangeCluster(settings); break;
            case ["leave", var name]: _plane.Apply(Change.Delete(_plane.State.Node(new NodeId(name))!)); break;
            case ["image", var name, ..]: _images[name] = settings.Aggregate(new ImageLife(), ImageLife.Apply); break;
            case ["service", var name, ..]:
                _plane.AddService(name, 1, spec => Applied(settings, spec)); break;
            case ["update", var name, ..]:
                _plane.UpdateService(Id(name), spec => Applied(settings, spec)); break;
            case ["secret", var name]: _plane.AddVersion(name); break;
            case ["rollback", var name]: RollBack(Id(name)); break;
            case ["promote", var name]: _plane.Apply(Revisions.Promoted(_plane.State.Service(Id(name))!, _plane.Now)); break;
            case ["abort", var name]:
                _plane.Apply([.. Revisions.RollBack(_plane.State, _plane.State.Service(Id(name))!, Revisions.RollbackRequested, _plane.Now)]);
                break;
            case ["remove", var name]: _plane.Apply(Change.Delete(_plane.State.Service(Id(name))!)); break;
            case ["kill", var name]: Kill(name); break;
            case ["delete", var name]: Delete(name); break;
            case ["deploy", var name, ..]: Deploy(_plane.State.Service(Id(name))!, settings); break;
            case ["reboot", var node]: Reboot(new NodeId(node)); break;
            case ["fence", var node]: Fence(new NodeId(node)); break;
            case ["leader"]: _plane.ChangeLeader(); break;
            case ["away", var seconds]: _plane.Advance(Seconds(seconds)); break;
            case ["run", var seconds]: Run(_plane.Now + Seconds(seconds)); break;
            case ["tasks", var name]: PrintTasks(Id(name)); break;
            default: throw new FormatException($"no such command: {string.Join(' ', words)}");
        }
    }

    private ServiceSpec Applied((string Key, string Value)[] settings, ServiceSpec spec) =>
        ServiceFiles.MapReferences(settings.Aggregate(spec, LifecycleSettings.Apply), secret =>
            secret.Id.Value == secret.Name ? secret with { Id = _plane.State.SecretNamed(secret.Name)!.Id } : secret);

    private void ChangeNode(string name, (string Key, string Value)[] settings)
    {
        if (_plane.State.Node(new NodeId(name)) is null)
            _plane.AddNode(name, node =>
                node with { Description = node.Description with { Capabilities = AgentCapabilities.TaskFiles } });
        _plane.ChangeNode(name, node => settings.Aggregate(node, Tests.Unit.Scheduling.StorySettings.Apply) is var next
            && next.Status.State != node.Status.State ? next with { Status = next.Status with { Since = _plane.Now, Message = "", StoredConditions = null } } : next);
    }

    private void ChangeCluster((string Key, string Value)[] settings)
    {
        if (_plane.State.Cluster is null)
            _plane.AddCluster();
        _plane.ChangeCluster(cluster =>
            cluster with { Spec = settings.Aggregate(cluster.Spec, Tests.Unit.Scheduling.StorySettings.Apply) });
    }

    private void RollBack(ServiceId id)
    {
        var service = _plane.State.Service(id)!;
        if (Revisions.PreviousSpec(_plane.State, service) is not { } before)
            _output.Append(CultureInfo.InvariantCulture, $"  there is no way back for {service.Spec.Name}\n");
        else
            _plane.Apply([.. Revisions.AddNext(_plane.State, service, service with { Spec = before },
                UpdateState.RollbackStarted, Revisions.RollbackRequested, _plane.Now)]);
    }

    private void Reboot(NodeId node)
    {
        foreach (var task in _plane.State.TasksOn(node).Values.Where(task => task.Status.State == TaskState.Running))
            _plane.Apply(Change.Update(task with
            {
                Meta = task.Meta.Touched(_plane.Now),
                Status = task.Status.WithError("reboot", TaskError.Of(TaskErrorKind.HostEvent)) with { State = TaskState.Failed },
            }));
    }

    private void Fence(NodeId node)
    {
        foreach (var task in _plane.State.TasksOn(node).Values.Where(task => !task.Status.State.IsTerminal()
            && ServiceOptions.Exclusive.Of(_plane.State.SpecOf(task))))
            _plane.Report(task, TaskState.Orphaned, "stopped by its node");
    }

    private void Deploy(Service service, (string Key, string Value)[] settings) =>
        _plane.Apply([.. Revisions.AddNext(_plane.State, service, service with { Spec = Applied(settings, service.Spec) },
            UpdateState.Updating, Revisions.InProgress, _plane.Now, isDeployment: true)]);

    private void Kill(string name) => _plane.Report(Running(name), TaskState.Failed, "killed");

    private void Delete(string name) =>
        _plane.Apply(Change.Update(StopPermit.Request(new(_plane.State, _plane.Now), [Running(name)], StopCause.Deletion, out _)!
            .Evict(Running(name), "deleted")));

    private ServiceTask Running(string name) =>
        _plane.State.Tasks.Values.Single(task => NameOf(task) == name && task.Status.State == TaskState.Running);

    private void Run(DateTimeOffset until)
    {
        while (true)
        {
            DateTimeOffset? wakeAt;
            do
            {
                wakeAt = _plane.Settle();
                PrintChanges();
            }
            while (StepAgents());
            var next = _plane.State.Tasks.Values.Select(NextOf).Append(wakeAt).Where(at => at > _plane.Now).Min();
            _plane.Advance((next <= until ? next.Value : until) - _plane.Now);
            if (!(next <= until))
                return;
        }
    }

    /// <returns>whether anything happened</returns>
    private bool StepAgents()
    {
        var before = _plane.State.Index;
        foreach (var task in _plane.State.Tasks.Values.ToArray())
            if (IsAlive(task) && NextOf(task) is not { } at || IsAlive(task) && NextOf(task) <= _plane.Now)
                Step(task);
        return _plane.State.Index != before;
    }

    private bool IsAlive(ServiceTask task) => task.NodeId is { } node && !task.Status.State.IsTerminal()
        && _plane.State.Node(node)?.Status.State == NodeState.Ready;

    /// <summary>When the task next changes state by itself; null: immediately, or never.</summary>
    private DateTimeOffset? NextOf(ServiceTask task)
    {
        if (!IsAlive(task))
            return null;
        var life = LifeOf(task);
        if (task.Desired > TaskState.Complete)
            return task.Status.State < TaskState.Running || life.Stops == TimeSpan.Zero
                ? null
                : _stopping.TryAdd(task.Id, _plane.Now + life.Stops) ? _stopping[task.Id] : _stopping[task.Id];
        return task.Status.State switch
        {
            < TaskState.Ready when life.Prepares > TimeSpan.Zero => task.Status.Timestamp + life.Prepares,
            TaskState.Running when life.Ends is { } after => task.Status.Timestamp + after,
            _ => null,
        };
    }

    private void Step(ServiceTask task)
    {
        var life = LifeOf(task);
        if (task.Desired > TaskState.Complete)
            _plane.Report(task, TaskState.Shutdown);
        else if (task.Status.State < TaskState.Ready)
            _plane.Report(task, life.End == TaskState.Rejected ? TaskState.Rejected : TaskState.Ready,
                life.End == TaskState.Rejected ? life.Problem : "");
        else if (task.Status.State == TaskState.Ready && task.Desired > TaskState.Ready)
            _plane.Report(task, TaskState.Running, life.IsUnready ? "not ready" : "");
        else if (task.Status.State == TaskState.Running && life.Ends is not null)
            _plane.Report(task, life.End, life.Problem);
    }

    private ImageLife LifeOf(ServiceTask task) =>
        _images.GetValueOrDefault(_plane.State.SpecOf(task).Template.Container.Image, new ImageLife());

    /// <summary>Prints the changes since the last call. Tasks with the same message share one line.</summary>
    private void PrintChanges()
    {
        var events = new List<(string What, string Who)>();
        foreach (var service in _plane.State.Services.Values)
        {
            Note(service.Key, service.UpdateStatus is { } status ? $"{service.Spec.Name} {status.State}: {status.Message}" : "", "");
            foreach (var run in service.Job?.Runs ?? [])
                Note($"{service.Key}/{run.Number}", $"{service.Spec.Name} run {run.Number} {run.Outcome}"
                    + (run.Message.Length > 0 ? $": {run.Message}" : ""), "");
        }
        foreach (var task in _plane.State.Tasks.Values.OrderBy(task => task.Slot).ThenBy(task => task.PinnedNode?.Value).ThenBy(task => task.Meta.CreatedAt))
            if (Describe(task) is { Length: > 0 } words)
                Note(task.Key, words, NameOf(task) + (task.NodeId is { } node && task.PinnedNode is null ? $" on {node}" : ""));
        foreach (var group in events.GroupBy(line => line.What, line => line.Who))
            _output.Append(CultureInfo.InvariantCulture, $"  {(_plane.Now - _began).TotalSeconds:0.###}s {group.Key}")
                .Append(group.First().Length > 0 ? $": {string.Join(", ", group)}" : "").Append('\n');

        void Note(string key, string what, string who)
        {
            if (_shown.GetValueOrDefault(key, "") == what)
                return;
            _shown[key] = what;
            if (what.Length > 0)
                events.Add((what, who));
        }
    }

    private string Describe(ServiceTask task)
    {
        var image = _plane.State.SpecOf(task).Template.Container.Image;
        return task.Status switch
        {
            { State: TaskState.Pending, Error.Length: > 0 } status when task.Desired <= TaskState.Complete => $"waits ({status.Error})",
            { State: TaskState.Running } when task.Desired > TaskState.Complete =>
                task.Eviction is { } eviction ? $"is stopped ({eviction.Reason})" : _shown.GetValueOrDefault(task.Key, ""),
            { State: TaskState.Running } => $"runs {image}" + string.Concat(ServiceFiles.Of(_plane.State, _plane.State.SpecOf(task))
                .Select(file => $" with {file.Name} {file.Number}")),
            { State: TaskState.Complete } => "completed",
            { State: TaskState.Failed } status => $"failed ({status.Error})",
            { State: TaskState.Rejected } status => $"was rejected ({status.Error})",
            { State: TaskState.Shutdown } when _shown.ContainsKey(task.Key) => "stopped",
            { State: TaskState.Orphaned } status => $"is given up ({status.Message})",
            _ => _shown.GetValueOrDefault(task.Key, ""),
        };
    }

    private void PrintTasks(ServiceId id)
    {
        foreach (var task in _plane.State.TasksOf(id).Values.OrderBy(task => task.Run).ThenBy(NameOf, StringComparer.Ordinal)
            .ThenByDescending(task => task.Meta.CreatedAt))
            _output.Append($"  {NameOf(task)} {Restarts.DesiredOf(_plane.State, task).Name()}: {task.Status.State.Name()}")
                .Append(ProblemOf(task) is { Length: > 0 } problem ? $" ({problem})\n" : "\n");
    }

    private string? ProblemOf(ServiceTask task) => task.Status.Error.Length == 0 && _plane.State.Service(task.ServiceId) is { } service
        ? OrderedStart.ReasonToWait(_plane.State, service, task)
        : task.Status.Error;

    private string NameOf(ServiceTask task) =>
        _plane.State.NameOf(task) + (task.Run > 0 ? $" of run {task.Run}" : "");

    private static ServiceId Id(string name) => new($"id-{name}");

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));
}

/// <summary>The simulated behavior of an image's tasks.</summary>
internal sealed record ImageLife
{
    public TimeSpan Prepares { get; init; }

    /// <summary>How long a task runs; null: forever.</summary>
    public TimeSpan? Ends { get; init; }

    public TaskState End { get; init; }

    public string Problem { get; init; } = "";

    /// <summary>How long a task takes to stop.</summary>
    public TimeSpan Stops { get; init; }

    /// <summary>The task runs but never passes its readiness probe.</summary>
    public bool IsUnready { get; init; }

    public static ImageLife Apply(ImageLife life, (string Key, string Value) setting) => setting.Key switch
    {
        "prepares" => life with { Prepares = Seconds(setting.Value) },
        "completes" => life with { Ends = Seconds(setting.Value), End = TaskState.Complete },
        "fails" => life with { Ends = Seconds(setting.Value), End = TaskState.Failed, Problem = "exit 1" },
        "rejects" => life with { Prepares = Seconds(setting.Value), End = TaskState.Rejected, Problem = "no such image" },
        "says" => life with { Problem = setting.Value },
        "unready" => life with { IsUnready = bool.Parse(setting.Value) },
        "stops" => life with { Stops = Seconds(setting.Value) },
        var other => throw new FormatException($"an image has no setting '{other}'"),
    };

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));
}
