using Orchestrator.Control.Gateway;

namespace Orchestrator.Manager.Problems;

/// <summary>Checks whether the gateway's nodes accept requests. Results are cached per kind of route. Pure.</summary>
internal sealed class GatewayHealth(StateSnapshot state)
{
    private const string Remedy = "fix the cause on the node, or move the gateway to other nodes or ports "
        + "(see swarmnet gateway update --help)";

    private readonly Node[] _nodes =
        [.. state.Nodes.Values.Where(node => !node.IsDown).Where(GatewayPorts.PlacementOf(state).Includes)];

    private readonly Dictionary<bool, RouteProblem?> _byIsHttps = [];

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

    public RouteProblem? Of(HttpRoute route) => Of(isHttps: route.Tls != CertificateSource.None);

    public RouteProblem? OfAnyRoute() => Of(isHttps: true);

    private RouteProblem? Of(bool isHttps)
    {
        if (!_byIsHttps.TryGetValue(isHttps, out var problem))
            _byIsHttps[isHttps] = problem = Check(isHttps);
        return problem;
    }

    private RouteProblem? Check(bool isHttps)
    {
        if (_nodes.Length == 0)
            return new(RouteDto.NotServed, "no running node meets the gateway's constraints",
                "restore or label a node: see swarmnet gateway inspect");
        NodeProblem[] problems = [.. _nodes.Select(node => ProblemOf(node, isHttps)).OfType<NodeProblem>()];
        if (problems.Length == 0)
            return null;
        var isServed = problems.Count(problem => !problem.MayServe) < _nodes.Length;
        var causes = problems.GroupBy(problem => problem.Cause, problem => problem.Node.Description.Hostname)
            .Select(same => $"on {RouteProblems.Names([.. same])}: {same.Key}");
        return new(isServed ? RouteDto.PartlyServed : RouteDto.NotServed,
            $"the gateway has a problem {RouteProblems.Names([.. causes])}", Remedy, isServed);
    }

    private NodeProblem? ProblemOf(Node node, bool isHttps)
    {
        if (ClosedPorts.ProblemOf(node) is { } problem)
            return new(node, problem);
        var serving = PortUserOf(node, Placement.PortOf(isHttps));
        var redirecting = isHttps ? PortUserOf(node, Placement.HttpPort) : null;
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

    private sealed record NodeProblem(Node Node, string Cause, bool MayServe = false);
}
