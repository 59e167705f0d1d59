using System.Net;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.Tests.Unit.Tasks;

/// <summary>Runs one task's state machine against an in-memory container and records the steps.</summary>
internal sealed class TaskStory
{
    /// <summary>More consecutive steps than this indicate an infinite loop.</summary>
    private const int MaxSteps = 60;

    private readonly List<string> _trace = [];

    public TaskStory(Assignment? wanted = null) =>
        View = new TaskAndContainer(TaskRecord.New(wanted ?? Assignments.Of()), InspectResult.Absent);

    public TaskAndContainer View { get; set; }

    public DateTimeOffset Now { get; private set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The actual container, which may differ from the task's view of it.</summary>
    public ContainerObservation? Container { get; set; }

    /// <summary>Adjusts the container when it starts.</summary>
    public Func<ContainerObservation, ContainerObservation> OnStart { get; set; } = static container => container;

    /// <summary>The container accepts connections on its ports.</summary>
    public bool Listens { get; set; } = true;

    /// <summary>Port checks see <see cref="OpenPorts"/> and <see cref="OtherSockets"/> instead of <see cref="Listens"/>.</summary>
    public bool ChecksOpenPorts { get; init; }

    /// <summary>What a port scan finds.</summary>
    public ImmutableArray<uint> OpenPorts { get; set; } = [];

    /// <summary>Sockets that are bound to another address than 0.0.0.0.</summary>
    public ImmutableArray<ListeningSocket> OtherSockets { get; set; } = [];

    /// <summary>The container has open connections.</summary>
    public bool IsInUse { get; set; }

    /// <summary>Connections are waiting for the program to serve them.</summary>
    public bool IsUnserved { get; set; }

    /// <summary>Failures of the next calls, by the call's name.</summary>
    public Dictionary<string, Queue<RuntimeException>> Failures { get; } = [];

    public List<TaskStatus> Reported { get; } = [];

    public bool Forgotten { get; private set; }

    public TaskStatus Status => View.Task.Status;

    /// <summary>The steps since the last call of this method.</summary>
    public string Trace()
    {
        var trace = string.Join(" ", _trace);
        _trace.Clear();
        return trace;
    }

    /// <summary>Runs steps until the task waits, and returns them.</summary>
    public string Run()
    {
        for (var steps = 0; steps < MaxSteps; steps++)
        {
            var step = TaskStepper.Next(View.Task, View.Observed, Now);
            switch (step)
            {
                case Step.Forget:
                    Forgotten = true;
                    _trace.Add("forget");
                    return Trace();
                case Step.Wait wait:
                    if (wait.Until is { } until)
                        _trace.Add($"retry({(until - Now).TotalMilliseconds:0})");
                    return Trace();
                case Step.Report report:
                    _trace.Add(report.Status.State.Name());
                    Apply(TaskProgress.ApplyReport(View, report));
                    break;
                case Step.Call call:
                    Execute(call);
                    break;
            }
        }
        throw new InvalidOperationException($"no end after {MaxSteps} steps: {Trace()}");
    }

    public string RunWith(ContainerObservation? container)
    {
        Container = container;
        return Look();
    }

    /// <summary>Simulates a runtime event, which makes the task inspect its container again.</summary>
    public string Look()
    {
        View = View with { Observed = InspectResult.Unknown };
        return Run();
    }

    public string Want(TaskState desired, TaskState known = TaskState.Assigned)
    {
        View = View with
        {
            Task = View.Task.Merge(View.Task.Assignment with
            {
                Desired = desired,
                StoredStatus = new TaskStatus { State = known },
            }),
        };
        return Run();
    }

    public string Drop()
    {
        View = View with { Task = View.Task with { IsDeleted = true } };
        return Run();
    }

    public string After(TimeSpan time)
    {
        Now += time;
        return Run();
    }

    public void Fail(string call, RuntimeFailure failure, string message = "why") =>
        (Failures.TryGetValue(call, out var queue) ? queue : Failures[call] = new())
            .Enqueue(new RuntimeException(failure, message));

    private void Execute(Step.Call call)
    {
        var name = call.GetType().Name.ToLowerInvariant();
        _trace.Add(call is Step.Stop stop ? $"stop({stop.Grace.TotalSeconds:0})" : name);
        View = TaskProgress.Begin(View, call);
        if (Failures.TryGetValue(name, out var failures) && failures.TryDequeue(out var failure))
            Apply(TaskProgress.ApplyFailure(View, call, failure, new Moment(Now, 0)));
        else
            Succeed(call);
    }

    private void Succeed(Step.Call call)
    {
        Container = call switch
        {
            Step.Prepare => Container ?? new ContainerObservation("c1", View.Task.TaskId, ContainerState.Created),
            Step.Start or RestartTask => OnStart(Container! with { State = ContainerState.Running, Pid = 7 }),
            Step.Stop or SuspendTask when Container?.State == ContainerState.Running =>
                Container with { State = ContainerState.Exited, ExitCode = 143, Pid = 0 },
            Step.Remove => null,
            _ => Container,
        };
        Apply(TaskProgress.ApplySuccess(View, call, call switch
        {
            ScanPorts => Container! with { Listening = OpenPorts },
            Step.Probe => Container! with { Sockets = ListSockets() },
            Step.Drain drain => IsUnserved || (IsInUse && !drain.OnlyUnread) ? Container : null,
            _ => Container,
        }));
    }

    /// <returns>null to pass every check</returns>
    private ImmutableArray<ListeningSocket>? ListSockets()
    {
        if (ChecksOpenPorts)
            return [.. OpenPorts.Select(port => new ListeningSocket(new(IPAddress.Any, (int)port))), .. OtherSockets];
        return Listens ? null : [];
    }

    private void Apply(TaskAndContainer next)
    {
        if (!ReferenceEquals(next.Task.Status, View.Task.Status))
            Reported.Add(next.Task.Status);
        View = next;
    }
}
