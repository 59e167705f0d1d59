using System.Text;
using Orchestrator.Control;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>
/// Runs a scenario. Commands follow <c>&gt;</c>, with their output below. Settings are key=value; quotes keep spaces.
/// <list type="bullet">
/// <item><c>node NAME cpu=4 memory=4096 label.zone=a …</c> adds a node or changes it; memory in MiB</item>
/// <item><c>service NAME REPLICAS constraint=… affinity=… spread=… port=80/udp …</c></item>
/// <item><c>check NAME constraint=… …</c>: prints the API's validation result for such a service</item>
/// <item><c>scale NAME REPLICAS</c>, <c>relabel NAME key=value</c>, <c>update NAME cpu=… …</c> (a new template), <c>fail NAME NODE</c>,
/// <c>reject NAME NODE</c>, <c>end NAME.SLOT</c>, <c>wait SECONDS</c></item>
/// <item><c>place</c>: schedules until convergence and runs the placed tasks; <c>decide</c>: only schedules</item>
/// <item><c>overtake NODE key=value …</c>: changes the node between a scheduling decision and its commit</item>
/// <item><c>rebalance [MAX] [SERVICE]</c>: plans moves, executes them within the update limits, and converges</item>
/// <item><c>network NAME subnet=10.7.0.0/29 encrypted=true</c> adds a network</item>
/// <item><c>remove NAME</c> removes a service; <c>addresses NAME</c> prints the addresses of its tasks</item>
/// <item><c>cluster overcommit=0.5 strategy=binpack</c></item>
/// <item><c>nodes</c>: reservations per node; <c>grants NAME</c>: resources granted per task; <c>status NAME</c></item>
/// <item><c>explain NAME</c>: explains the placement of the service's next task</item>
/// <item><c>use</c>, <c>busy</c>, <c>sample</c>: see <see cref="StoryUsage"/></item>
/// </list>
/// </summary>
internal sealed class SchedulingStory
{
    private readonly ControlPlane _plane = new();
    private readonly Dictionary<string, string> _printed = [];
    private readonly HashSet<string> _evicted = [];
    private readonly StringBuilder _output = new();

    private StoryUsage Usage => field ??= new(_plane);

    public static string Play(string text)
    {
        var story = new SchedulingStory();
        return StoryWords.Play(text, story._output, story.Do);
    }

    private void Do(string[] words)
    {
        var settings = StoryWords.Settings(words);
        switch (words)
        {
            case ["node", var name, ..]: ChangeNode(name, settings); break;
            case ["service", var name, var replicas, ..]: AddService(name, int.Parse(replicas), settings); break;
            case ["check", var name, ..]: Check(name, settings); break;
            case ["overtake", var name, ..]: Overtake(name, settings); break;
            case ["cluster", ..]: ChangeCluster(settings); break;
            case ["grants", var name]: PrintGrants(Id(name)); break;
            case ["scale", var name, var replicas]: _plane.Scale(Id(name), int.Parse(replicas)); break;
            case ["relabel", var name, ..]: Relabel(name, settings); break;
            case ["update", var name, ..]: Update(name, settings); break;
            case ["fail", var name, var node]: Fail(name, node, TaskState.Failed); break;
            case ["reject", var name, var node]: Fail(name, node, TaskState.Rejected); break;
            case ["end", var task]: End(task); break;
            case ["wait", var seconds]: _plane.Advance(TimeSpan.FromSeconds(int.Parse(seconds))); break;
            case ["place"]: _plane.Converge(); PrintPlacements(); break;
            case ["decide"]: _plane.Settle(); PrintPlacements(); break;
            case ["status", var name]: PrintStatus(Id(name)); break;
            case ["rebalance", .. var rest]: Rebalance(rest); break;
            case ["network", var name, ..]: AddNetwork(name, settings); break;
            case ["remove", var name]: _plane.Apply(Change.Delete(_plane.State.Service(Id(name))!)); break;
            case ["addresses", var name]: PrintAddresses(Id(name)); break;
            case ["use" or "busy", var name, ..]: Usage.Set(name, settings); break;
            case ["sample", .. var nodes]: Usage.Sample(nodes); break;
            case ["nodes"]: PrintNodes(); break;
            case ["explain", var name]: Explain(Id(name)); break;
            default: throw new FormatException($"no such command: {string.Join(' ', words)}");
        }
    }

    private void ChangeNode(string name, (string Key, string Value)[] settings)
    {
        if (_plane.State.Node(new NodeId(name)) is null)
            _plane.AddNode(name);
        _plane.ChangeNode(name, node => WithNumber(settings.Aggregate(node, StorySettings.Apply)));
    }

    /// <summary>Assigns a node number to a node that supports networks, as an agent session would.</summary>
    private Node WithNumber(Node node) => node.Number > 0 || node.Description.Networking is null
        ? node
        : node with { Number = NodeNumbers.Free(_plane.State) };

    private void AddNetwork(string name, (string Key, string Value)[] settings)
    {
        if (_plane.State.Cluster is null)
            _plane.AddCluster();
        _plane.AddNetwork(name, spec => settings.Aggregate(spec, StorySettings.Apply));
    }

    private void PrintAddresses(ServiceId id)
    {
        foreach (var task in _plane.Wanted(id).Where(task => !task.Addresses.IsEmpty))
            _output.Append($"  {task.Slot}: {string.Join(' ', task.Addresses.Select(Text))}\n");

        string Text(NetworkAddress address) => $"{_plane.State.Network(address.Network)!.Spec.Name}={address.Address}"
            + (address.Address6.Length > 0 ? $"+{address.Address6}" : "");
    }

    private void ChangeCluster((string Key, string Value)[] settings)
    {
        if (_plane.State.Cluster is null)
            _plane.Apply(Change.Create(new Cluster { Id = new ClusterId("cluster") }));
        _plane.Apply(Change.Update(_plane.State.Cluster! with { Spec = settings.Aggregate(_plane.State.Cluster!.Spec, StorySettings.Apply) }));
    }

    private void PrintGrants(ServiceId id)
    {
        foreach (var task in _plane.Wanted(id).Where(task => task.Allocation is not null))
        {
            var units = task.Allocation!.Generic.Select(unit => $"{unit.Kind}={(unit.Unit.Length > 0 ? unit.Unit : $"{unit.Count}")}");
            var ports = task.Allocation.Ports.Select(port => $"port={port.Published}");
            var shared = task.Allocation.Shared.Select(each => $"with={each.Service}.{_plane.State.Task(each.TaskId)?.Slot}");
            _output.Append($"  {task.Slot} on {task.NodeId}: {string.Join(' ', [.. units, .. ports, .. shared])}\n");
        }
    }

    private void AddService(string name, int replicas, (string Key, string Value)[] settings)
    {
        _plane.Advance(TimeSpan.FromMilliseconds(1)); // Creation times follow the scenario's order.
        foreach (var (_, secret) in settings.Where(setting => setting.Key == "secret"))
            _plane.Apply(Change.Create(new Secret { Id = new FileId(secret), Name = secret }));
        _plane.AddService(name, replicas, spec => WithoutMonitoring(settings.Aggregate(spec, StorySettings.Apply)));
    }

    /// <summary>No time passes in <c>place</c>, so an update must not wait for its first new task to prove itself.</summary>
    private static ServiceSpec WithoutMonitoring(ServiceSpec spec) =>
        spec with { Update = (spec.Update ?? new()) with { Monitor = TimeSpan.Zero } };

    private void Check(string name, (string Key, string Value)[] settings)
    {
        var plain = new ServiceSpec
        {
            Name = name,
            Template = new TaskTemplate { Container = new ContainerSpec { Image = "app:1" } },
            Mode = new ServiceMode { Replicas = 1 },
        };
        try
        {
            var spec = settings.Aggregate(plain, StorySettings.Apply);
            SpecValidator.Check(spec);
            _output.Append(string.Concat((SpecWarnings.Of(spec, StateSnapshot.Empty) ?? ["accepted"]).Select(line => $"  {line}\n")));
        }
        catch (ApiException e)
        {
            _output.Append($"  refused: {e.Message}\n");
        }
    }

    private void Overtake(string name, (string Key, string Value)[] settings)
    {
        var decided = new SchedulingController().Decide(new ReconcileContext(_plane.State, _plane.Now, _plane.Ids), "pending");
        ChangeNode(name, settings);
        foreach (var part in decided.Parts)
            _output.Append(_plane.Propose(part).Rejection is { } refusal
                ? $"  not written: {refusal.Subject} is another than it was\n"
                : "  written\n");
    }

    private void Relabel(string name, (string Key, string Value)[] settings) => _plane.UpdateService(
        Id(name), spec => settings.Aggregate(spec, (now, label) => now with { Labels = now.Labels.SetItem(label.Key, label.Value) }),
        template: false);

    private void Update(string name, (string Key, string Value)[] settings) => _plane.UpdateService(
        Id(name), spec => settings.Aggregate(spec, StorySettings.Apply), template: true);

    private void Fail(string name, string node, TaskState end)
    {
        foreach (var task in _plane.Running(Id(name)).Where(task => task.NodeId == new NodeId(node)))
            _plane.Report(task, end, "exit 1");
    }

    private void End(string task)
    {
        var (name, slot) = (task[..task.LastIndexOf('.')], int.Parse(task[(task.LastIndexOf('.') + 1)..]));
        _plane.Report(_plane.Running(Id(name)).Single(running => running.Slot == slot), TaskState.Failed, "exit 1");
    }

    private void PrintPlacements()
    {
        var lines = from service in _plane.State.Services.Values
                    orderby service.Spec.Name
                    from task in _plane.Wanted(service.Id)
                    let outcome = task.NodeId is { } node ? $"→ {node}" : $"waits: {task.Status.Error}"
                    where _printed.GetValueOrDefault(task.Key) != outcome
                    group task by (service.Spec.Name, outcome);
        foreach (var task in _plane.State.Tasks.Values.Where(task => task.Eviction is not null && _evicted.Add(task.Key)))
            _output.Append($"  {_plane.State.Service(task.ServiceId)!.Spec.Name}.{task.Slot} leaves {task.NodeId}: {task.Eviction!.Reason}\n");
        foreach (var line in lines.ToArray())
        {
            var slots = string.Join(' ', line.Select(task => task.Slot));
            var (name, outcome) = line.Key;
            _output.Append(outcome[0] == '→' ? $"  {name} {outcome}: {slots}\n" : $"  {name} {slots} {outcome}\n");
            foreach (var task in line)
                _printed[task.Key] = outcome;
        }
    }

    private void PrintStatus(ServiceId id)
    {
        foreach (var task in _plane.Wanted(id))
            _output.Append($"  {task.Slot}: {task.Status.State.Name()} ({task.Status.Message})\n".Replace(" ()", ""));
    }

    private void Rebalance(string[] words)
    {
        var named = words.Where(word => !int.TryParse(word, out _)).Select(name => _plane.State.Service(Id(name))!).ToArray();
        var maxMoves = words.Select(word => int.TryParse(word, out var number) ? number : 0).FirstOrDefault(number => number > 0, 10);
        var scope = new RebalanceScope(named.Length > 0 ? named : _plane.State.Services.Values, maxMoves, WithLocalData: named.Length > 0);
        var plan = Rebalancer.Plan(_plane.State, scope, _plane.Now, _plane.Usage);
        foreach (var move in plan.Moves)
            _output.Append($"  {move.Service.Spec.Name}.{move.Task.Slot} {move.From.Id} → {move.To.Id}: {move.Why}\n");
        foreach (var left in plan.SkippedServices)
            _output.Append($"  {left.Service.Spec.Name} stays: {left.Why}\n");
        foreach (var hot in plan.HotNodes)
            _output.Append($"  {hot.Node.Id} stays hot: {hot.LoadPercent:0} %\n");
        if (plan is { Moves.IsEmpty: true, SkippedServices.IsEmpty: true })
            _output.Append("  nothing to move\n");
        _plane.Apply([.. Rebalancer.Evict(plan.Moves, _plane.Now)]);
        _evicted.UnionWith(plan.Moves.Select(move => move.Task.Key));
        _plane.Converge();
        foreach (var move in plan.Moves)
        {
            var now = _plane.Running(move.Service.Id).Single(task => task.Slot == move.Task.Slot);
            _printed[now.Key] = $"→ {now.NodeId}";
            if (now.NodeId != move.To.Id)
                _output.Append($"  {move.Service.Spec.Name}.{move.Task.Slot} is on {now.NodeId} instead\n");
        }
    }

    private void PrintNodes()
    {
        foreach (var node in _plane.State.Nodes.Values)
        {
            var usage = _plane.State.AllocatedOn(node.Id);
            _output.Append($"  {node.Id}: {usage.Tasks} tasks, {usage.NanoCpus / (double)ControlPlane.Core} cpus, "
                + $"{usage.MemoryBytes / ControlPlane.MiB} MiB\n");
        }
    }

    private void Explain(ServiceId id)
    {
        var revision = _plane.State.Revision(id, _plane.State.Service(id)!.TemplateRevision)!;
        _output.Append(ExplanationText.Of(new Explainer(_plane.State, _plane.Now, _plane.Usage).Explain(revision)));
    }

    private static ServiceId Id(string name) => new($"id-{name}");
}
