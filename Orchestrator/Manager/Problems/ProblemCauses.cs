using Orchestrator.Control.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Links each problem to the one that explains it, so that one cause gives one alert. Pure.</summary>
/// <remarks>A link may be a wrong guess. It therefore hides nothing: the cause names what it affects, and an effect
/// that outlasts its cause is announced itself (<see cref="ProblemDebouncer"/>).</remarks>
internal sealed class ProblemCauses
{
    private readonly StateSnapshot _state;
    private readonly IReadOnlyList<Problem> _problems;
    private readonly Dictionary<string, Problem> _byId;

    /// <summary>The problems of the services that have no ready replica.</summary>
    private readonly Dictionary<ServiceId, Problem> _outages;

    /// <summary>The first problem that each lost node has caused in each namespace.</summary>
    private readonly Dictionary<(NodeId, string?), Problem> _firstByNode = [];

    /// <summary>For each stack, an outage that a lost node has caused.</summary>
    private readonly Dictionary<(string, string), Problem> _stackOutages = [];

    private ProblemCauses(StateSnapshot state, IReadOnlyList<Problem> problems)
    {
        (_state, _problems) = (state, problems);
        _byId = problems.ToDictionary(problem => problem.Id, StringComparer.Ordinal);
        _outages = problems.Where(problem => problem is { Kind: ProblemKind.Service, IsCritical: true })
            .ToDictionary(problem => problem.Service!.Id);
        foreach (var problem in problems.Where(problem => NodeProblemOf(problem) is not null))
        {
            _firstByNode.TryAdd((problem.LostNode!.Value, problem.Namespace), problem);
            if (problem is { IsCritical: true, Service: { } service } && StackObjects.StackOf(service) is { } stack)
                _stackOutages.TryAdd((service.Namespace, stack), problem);
        }
    }

    /// <param name="problems">with distinct IDs</param>
    public static IEnumerable<Problem> Link(StateSnapshot state, IReadOnlyList<Problem> problems) =>
        problems.Count == 0 ? [] : new ProblemCauses(state, problems).Link();

    private IEnumerable<Problem> Link()
    {
        var roots = _problems.ToDictionary(problem => problem.Id, RootOf, StringComparer.Ordinal);
        var groups = _problems.ToLookup(problem => roots[problem.Id].Id, StringComparer.Ordinal);
        var dependents = _outages.Count == 0 ? null : _state.Services.Values
            .SelectMany(DependenciesOf, (service, dependency) => (service, dependency.Id))
            .ToLookup(pair => pair.Id, pair => pair.service);
        foreach (var problem in _problems)
        {
            var root = roots[problem.Id];
            if (root.Id != problem.Id)
            {
                yield return AsEffect(problem, root);
                continue;
            }
            var group = groups[problem.Id].ToList();
            var down = group.Where(member => member is { Kind: ProblemKind.Service, IsCritical: true });
            var services = group.Select(member => member.Service).OfType<Service>()
                .Concat(down.SelectMany(member => Reachable(member.Service!, service => dependents![service.Id])));
            var names = services.Where(service => service.Id != problem.Service?.Id)
                .Select(service => service.Spec.Name)
                .Concat(group.Except([problem]).Select(member => member.Volume).OfType<string>());
            yield return problem with
            {
                IsCritical = group.Exists(member => member.IsCritical),
                Affects = [.. names.Distinct().Order(StringComparer.Ordinal)],
            };
        }
    }

    /// <summary>The effect's own fix would be wrong advice, such as to roll back a site that lacks its database.
    /// </summary>
    private static Problem AsEffect(Problem problem, Problem root) => problem with
    {
        CauseId = root.Id,
        Finding = problem.LostNode is not null || root.Kind == ProblemKind.Deployment
            ? problem.Finding
            : problem.Finding with { Fix = $"first resolve its likely cause: {root.Finding.Summary}" },
    };

    private Problem RootOf(Problem problem)
    {
        HashSet<string> seen = [problem.Id];
        var root = problem;
        while (CauseOf(root) is { } cause)
        {
            if (!seen.Add(cause.Id))
                return problem; // the members of a cycle explain nothing
            root = cause;
        }
        return root;
    }

    private Problem? CauseOf(Problem problem)
    {
        if (NodeProblemOf(problem) is { } node)
        {
            // The users of another namespace get only its own events, so it keeps one alert.
            var first = problem.Namespace is null or "" ? node : _firstByNode[(node.Node!.Id, problem.Namespace)];
            return first.Id == problem.Id ? null : first;
        }
        if (problem is not { MayBeEffect: true, Service: { } service })
            return null;
        if (problem.Kind == ProblemKind.Service && MemoryShortageOf(service) is { } shortage)
            return shortage;
        if (problem.Kind == ProblemKind.Errors && OutageOf(service) is { } own)
            return own;
        var stack = StackObjects.StackOf(service);
        return Reachable(service, DependenciesOf).Select(other => _outages.GetValueOrDefault(other.Id))
                .FirstOrDefault(outage => outage is not null)
            ?? (stack is null ? null : _stackOutages.GetValueOrDefault((service.Namespace, stack)))
            ?? (stack is null || problem.Kind != ProblemKind.Service ? null : FailedDeploymentOf(service, stack));
    }

    /// <returns>null unless the service has no ready replica, or a domain that does not work at all</returns>
    private Problem? OutageOf(Service service) => _outages.GetValueOrDefault(service.Id)
        ?? _byId.GetValueOrDefault(Problem.IdOf(ProblemKind.Route, service.UniqueName!));

    private Problem? NodeProblemOf(Problem problem) =>
        problem.LostNode is { } node ? _byId.GetValueOrDefault(Problem.IdOf(ProblemKind.Node, node.Value)) : null;

    /// <returns>null unless the service's last failure was a kill for lack of memory</returns>
    private Problem? MemoryShortageOf(Service service)
    {
        var last = _state.TasksOf(service.Id).Values.Where(task => task.Status.State == TaskState.Failed)
            .MaxBy(task => task.Meta.CreatedAt);
        return last is { Status.Details.IsOutOfMemory: true }
            ? _byId.GetValueOrDefault(Problem.IdOf(ProblemKind.OutOfMemory, service.UniqueName!))
            : null;
    }

    /// <returns>null unless the service's version is from the failed deployment, and does not serve</returns>
    private Problem? FailedDeploymentOf(Service service, string stack)
    {
        var id = Problem.IdOf(ProblemKind.Deployment, Namespaces.Qualify(service.Namespace, stack));
        if (_byId.GetValueOrDefault(id) is not { } failure)
            return null;
        var proven = DeployedVersions.LastSuccessOf(_state, service)?.Services
            .FirstOrDefault(recorded => recorded.Spec.Name == service.Spec.Name);
        var isNew = service.TemplateRevision > (proven?.Revision ?? 0);
        var serves = _state.ActiveTasksOf(service.Id)
            .Any(task => task.Revision >= service.TemplateRevision && task.Status.IsServing);
        return isNew && !serves ? failure : null;
    }

    private IEnumerable<Service> DependenciesOf(Service service) => ServiceOptions.DependsOn.Of(service.Spec)
        .Select(dependency => _state.In(service.Namespace).ResolveService(dependency.Service)).OfType<Service>();

    /// <returns>the nearest first, without the start</returns>
    private static IEnumerable<Service> Reachable(Service start, Func<Service, IEnumerable<Service>> next)
    {
        HashSet<ServiceId> seen = [start.Id];
        var queue = new Queue<Service>([start]);
        while (queue.TryDequeue(out var service))
            foreach (var other in next(service).Where(other => seen.Add(other.Id)))
            {
                queue.Enqueue(other);
                yield return other;
            }
    }
}
