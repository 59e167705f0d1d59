using Orchestrator.Control.Gateway;

namespace Orchestrator.Control.Stacks;

/// <summary>What a written service takes over from one that was removed or has lost domains. Pure.</summary>
internal sealed class Takeover
{
    private readonly ReleasedRules _released;
    private readonly Service _next;
    private readonly List<HttpRoute> _taken;
    private readonly bool _isRename;

    /// <param name="earlier">the written service before the write; null if it is new</param>
    public Takeover(ReleasedRules released, Service? earlier, Service next)
    {
        (_released, _next) = (released, next);
        var free = GatewayOptions.Domains.Of(OldSpec)
            .Where(route => released.Routes.Contains(GatewayOptions.NameOf(route))).ToList();
        _taken = [.. RoutesOnlyIn(next, earlier).Where(route => free.Exists(one => Overlap(one, route)))];
        _isRename = released.Program is not null && earlier is null && StackObjects.StackOf(next) == released.Stack
            && (_taken.Count > 0 || released.Program == ProgramOf(next.Spec));
    }

    /// <summary>What no service has taken yet. A route stays released if only a narrower or broader one is taken.
    /// </summary>
    public ReleasedRules Rest => _released with
    {
        Routes = _released.Routes.RemoveRange(_taken.Select(GatewayOptions.NameOf)),
        Program = _isRename ? null : _released.Program,
    };

    /// <summary>A list of callers protects the service itself, so it does not concern a route that moves alone.
    /// </summary>
    public ServiceSpec Rules =>
        _isRename ? OldSpec : RouteLabels.WithOption(OldSpec, NetworkPolicyOptions.AllowFrom, text: null);

    private ServiceSpec OldSpec => _next.Spec with { Labels = _released.Labels };

    /// <param name="remaining">the service after the write; null if it is removed</param>
    /// <returns>null if nothing is released, or commands have changed no rule</returns>
    public static ReleasedRules? ReleasedBy(Service old, Service? remaining)
    {
        if (old.RuleBaseline is null || ManualRules.RemovalCommand(old) is null)
            return null;
        var released = new ReleasedRules
        {
            Id = $"{old.Key}/{old.Revision}", Namespace = old.Namespace, ServiceName = old.Spec.Name,
            Stack = StackObjects.StackOf(old), Labels = ManualRules.RulesOf(old.Spec), Baseline = old.RuleBaseline,
            Routes = [.. RoutesOnlyIn(old, remaining).Select(GatewayOptions.NameOf)],
            Program = remaining is null ? ProgramOf(old.Spec) : null,
        };
        return IsEmpty(released) ? null : released;
    }

    public static bool IsEmpty(ReleasedRules released) => released is { Routes.IsEmpty: true, Program: null };

    /// <summary>A rename may change the host too, and the same program must not become public under the new one.
    /// </summary>
    public bool DropsRules(bool isRollback) => (_taken.Count > 0 || _isRename) && ManualRules.AreMissingIn(
        _next with { Spec = Rules, RuleBaseline = _released.Baseline },
        _taken.Count == 0 ? _next.Spec : RouteLabels.WithRoutes(_next.Spec, _taken), isRollback);

    private static IEnumerable<HttpRoute> RoutesOnlyIn(Service service, Service? other) => GatewayOptions.Domains
        .Of(service.Spec).ExceptBy(other is null ? [] : RouteNames.Of(other.Spec), GatewayOptions.NameOf);

    private static bool Overlap(HttpRoute one, HttpRoute other) =>
        RouteNames.Matching(one).Contains(GatewayOptions.NameOf(other))
        || RouteNames.Matching(other).Contains(GatewayOptions.NameOf(one));

    /// <summary>The image counts without its version, because a deployment may rename and update a service at once.
    /// </summary>
    private static ulong ProgramOf(ServiceSpec spec)
    {
        var container = spec.Template.Container;
        var image = container.Image.Split('@')[0];
        var tag = image.LastIndexOf(':');
        string[] words = [tag > image.LastIndexOf('/') ? image[..tag] : image, .. container.Command, .. container.Args];
        return StableHash.Of(string.Join('\0', words));
    }
}
