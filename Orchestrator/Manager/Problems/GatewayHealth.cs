using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Problems;

/// <summary>Checks whether the gateway's nodes accept requests. Results are cached per kind of route. Pure.</summary>
internal sealed class GatewayHealth(StateSnapshot state)
{
    private const string Remedy = "fix the cause on the node, or move the gateway to other nodes or ports "
        + "(see swarmnet gateway update --help)";

    private readonly Node[] _nodes =
        [.. state.Nodes.Values.Where(node => !node.IsDown).Where(GatewayPorts.PlacementOf(state).Includes)];

    private readonly Dictionary<RouteRequirements, RouteProblem?> _cache = [];

    public GatewayPlacement Placement { get; } = GatewayPorts.PlacementOf(state);

    public bool HasNodes => _nodes.Length > 0;

    /// <summary>A CA fetches HTTP-01 challenges only from port 80.</summary>
    public static RouteProblem? ChallengeProblem(StateSnapshot state)
    {
        var port = GatewayPorts.PlacementOf(state).HttpPort;
        return port == GatewayPlacement.Default.HttpPort ? null : new(
            RouteDto.CertificatePending, $"an ACME CA sends HTTP-01 challenges to port 80, but the gateway has {port}",
            $"forward /.well-known/acme-challenge/ from port 80 to port {port}, or use DNS-01");
    }

    public RouteProblem? Of(Service service, HttpRoute route) =>
        Of(new RouteRequirements(route.Tls != CertificateSource.None, RouteOptions.ExcludesOlderNodes(service.Spec)));

    public RouteProblem? OfAnyRoute() => Of(new RouteRequirements(IsHttps: true));

    private RouteProblem? Of(RouteRequirements required)
    {
        if (!_cache.TryGetValue(required, out var problem))
            _cache[required] = problem = Check(required);
        return problem;
    }

    private RouteProblem? Check(RouteRequirements required)
    {
        if (_nodes.Length == 0)
            return new(RouteDto.NotServed, "no running node meets the gateway's constraints",
                "restore or label a node: see swarmnet gateway inspect");
        NodeProblem[] problems = [.. _nodes.Select(node => ProblemOf(node, required)).OfType<NodeProblem>()];
        if (problems.Length == 0)
            return null;
        var isServed = problems.Count(problem => !problem.MayServe) < _nodes.Length;
        var causes = problems.GroupBy(problem => problem.Cause, problem => problem.Node.Description.Hostname)
            .Select(same => $"on {RouteProblems.Names([.. same])}: {same.Key}");
        return new(isServed ? RouteDto.PartlyServed : RouteDto.NotServed,
            $"the gateway has a problem {RouteProblems.Names([.. causes])}", Remedy, isServed);
    }

    private NodeProblem? ProblemOf(Node node, RouteRequirements required)
    {
        if (ClosedPorts.ProblemOf(node) is { } problem)
            return new(node, problem);
        if (!node.Description.Capabilities.HasFlag(AgentCapabilities.Gateway)) // version 0.2
            return new(node, "the version of swarmnet there has no gateway");
        if (!Placement.IsSupportedBy(node))
            return new(node, "the version of swarmnet there does not support the gateway's ports and constraints");
        if (required.ExcludesOlderNodes
            && !node.Description.Capabilities.HasFlag(RouteOptions.Capability)) // version 0.3
            return new(node, "the version of swarmnet there cannot enforce the route's options, and responds with 403");
        var serving = PortUserOf(node, Placement.PortOf(required.IsHttps));
        var redirecting = required.IsHttps ? PortUserOf(node, Placement.HttpPort) : null;
        string[] conflicts = [.. new[] { redirecting, serving }.OfType<string>()];
        if (conflicts.Length > 0)
            return new(node, $"its ports are taken: {string.Join(", ", conflicts)}", MayServe: serving is null);
        if (node.Description.Networking!.ProxyError is not { Length: > 0 } error)
            return null;

        // The error may concern only one host, which may belong to another namespace than the reader's.
        const string Hidden = "the proxy reports an error, which swarmnet doctor shows to administrators";
        return new(node, state.Scope is null ? error : Hidden, MayServe: true);
    }

    private string? PortUserOf(Node node, uint port) => GatewayNodes.IsPublished(state, node, port)
        ? $"tcp/{port} by a task or container"
        : node.Description.Networking!.PortConflicts
            .FirstOrDefault(taken => taken.StartsWith($"tcp/{port} ", StringComparison.Ordinal));

    private readonly record struct RouteRequirements(bool IsHttps, bool ExcludesOlderNodes = false);

    private sealed record NodeProblem(Node Node, string Cause, bool MayServe = false);
}
