using System.Text;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Core.Images;
using Orchestrator.Core.Scheduling;

namespace Orchestrator.Control.Scheduling;

/// <summary>What a group of identical pending tasks requires of a node. It is computed once for the group.</summary>
public sealed class SchedulingRequest
{
    private static readonly NodeResources NoResources = new();

    private readonly NodeResources _reserved;

    public SchedulingRequest(ServiceId service, ulong revision, ServiceSpec spec, StateSnapshot state)
    {
        (Service, Revision, Spec) = (service, revision, spec);
        // Some settings change without replacing tasks, so they come from the service instead of the tasks' revision.
        var current = state.Service(service) is { } stored ? state.ScaledSpecOf(stored) : spec;
        _reserved = spec.Template.TotalReservations() ?? NoResources;
        Generic = [.. _reserved.Generic.Where(resource => resource.Count != 0)];
        var constraints = ParsedConstraints.Of(spec);
        (Constraints, SoftConstraints) = (constraints.Hard, constraints.Soft);
        var placement = spec.Template.Placement;
        Platforms = placement?.Platforms ?? [];
        MaxReplicasPerNode = placement?.MaxReplicasPerNode ?? 0;
        SpreadKeys = placement is null
            ? []
            : [.. placement.Spread.Select(static key => NodeAttribute.Find(key.Trim())).OfType<NodeAttribute>()];
        Ports = spec.Endpoint is null ? [] : [.. HostPort.Of(spec)];
        Networks = state.NetworksOf(spec);
        EncryptedNetwork = Networks.FirstOrDefault(static network => network.Spec.IsEncrypted);
        var hasOverlay = !Networks.IsEmpty;
        PortRanges = spec.Endpoint is null ? [] : [.. NodeAllocator.RangesOf(spec.Endpoint, assignsPorts: hasOverlay)];
        Plugins = NeededPlugins.Of(spec.Template);
        Runtimes = [.. ContainerRuntimes.Of(spec)];
        Restrictions = spec.Restrictions | current.Restrictions;
        RequiredCapabilities = SecurityFilters.RequiredCapabilities(spec)
            | (spec.Template.UsesFiles() ? AgentCapabilities.TaskFiles : 0);
        Dependencies = Core.Model.Dependencies.Of(spec);
        Strategy = StrategyOf(current, state);
        Replicas = (int)Math.Min(int.MaxValue, current.Mode.Concurrency);
        MissingNetwork = spec.Template.Networks.IsEmpty ? null : FindMissingNetwork(spec, state);
    }

    public static SchedulingRequest Of(Service service, StateSnapshot state) => new(
        service.Id, service.TemplateRevision, state.Revision(service.Id, service.TemplateRevision)!.Spec, state);

    public static SchedulingStrategy StrategyOf(ServiceSpec spec, StateSnapshot state) =>
        ServiceOptions.Strategy.Of(spec) ?? state.Cluster?.Spec.Strategy ?? SchedulingStrategy.Spread;

    public ServiceId Service { get; }

    public ulong Revision { get; }

    public ServiceSpec Spec { get; }

    public SchedulingStrategy Strategy { get; }

    public bool RanksByLoad => Strategy == SchedulingStrategy.Usage;

    /// <summary>A task's expected load; only for the usage strategy. <see cref="TaskGroupContext"/> sets it.</summary>
    internal UsageEstimate? Estimate { get; set; }

    /// <summary>How many tasks the service runs at once.</summary>
    public int Replicas { get; }

    public long NanoCpus => _reserved.NanoCpus;

    public long MemoryBytes => _reserved.MemoryBytes;

    /// <summary>Omits entries with a count of 0, which some stack files contain.</summary>
    public ImmutableArray<GenericResource> Generic { get; }

    public bool ReservesNothing => NanoCpus == 0 && MemoryBytes == 0 && Generic.IsEmpty;

    /// <summary>The API rejects invalid expressions. One that is stored anyway is null, and matches no node.</summary>
    public ImmutableArray<Constraint?> Constraints { get; }

    public ImmutableArray<Constraint> SoftConstraints { get; }

    public ImmutableArray<Platform> Platforms { get; }

    public ulong MaxReplicasPerNode { get; }

    public ImmutableArray<HostPort> Ports { get; }

    /// <summary>The task needs one free port from each range.</summary>
    public ImmutableArray<PortConfig> PortRanges { get; }

    /// <summary>Networks on which each task needs an address.</summary>
    public ImmutableArray<SwarmNetwork> Networks { get; }

    public SwarmNetwork? EncryptedNetwork { get; }

    /// <summary>The ID of a network that was removed or unshared since the tasks were created, or null.</summary>
    public string? MissingNetwork { get; }

    /// <summary>The node must support networking, even for node-local networks.</summary>
    public bool UsesNetworks => !Networks.IsEmpty || !Spec.Template.Networks.IsEmpty;

    public AgentCapabilities RequiredCapabilities { get; } // of the host, not Linux capabilities

    /// <summary>Like a pod security policy: limits on a service whose author lacks host permissions.</summary>
    public HostRestrictions Restrictions { get; }

    public ImmutableArray<string> Plugins { get; }

    public ImmutableArray<string> Runtimes { get; }

    public ImmutableArray<Dependency> Dependencies { get; }

    /// <summary>The node attributes to spread over, as in Docker's <c>--placement-pref</c>; outermost first.</summary>
    public ImmutableArray<NodeAttribute> SpreadKeys { get; }

    public string SpreadValueOf(Node node, int level) => SpreadKeys[level].ValueOf(node) ?? "";

    public int UnmetSoftCount(Node node)
    {
        var unmet = 0;
        foreach (var soft in SoftConstraints)
            unmet += soft.Matches(node) ? 0 : 1;
        return unmet;
    }

    /// <summary>Requests with equal keys filter and rank nodes alike, so they share one ranked list of nodes.</summary>
    internal RankingKey RankingKey
    {
        get
        {
            var placement = Spec.Template.Placement;
            // A pushed image is stored on the nodes instead of in a registry.
            var isPushed = Spec.Template.AnyContainer(static container => PushedReference.IsPushed(container.Image));
            var hasRules = !Constraints.IsEmpty || !SoftConstraints.IsEmpty || placement is { Spread.IsEmpty: false };
            var needsHostSetup = !Platforms.IsEmpty || !Plugins.IsEmpty || !Generic.IsEmpty || UsesNetworks;
            var needsCapabilities = RequiredCapabilities != 0 || Restrictions != 0 || !Runtimes.IsEmpty;
            var isUnconstrained = !hasRules && !needsHostSetup && !needsCapabilities && !isPushed;
            var otherRequirements = isUnconstrained ? "" : Encode( // most services are spared the encoding
                Constraints.Select(constraint => constraint?.Text ?? ""),
                SoftConstraints.Select(soft => soft.Text),
                placement?.Spread ?? [], Platforms.Select(platform => $"{platform.Os}/{platform.Architecture}"),
                Plugins, Runtimes,
                Generic.Select(resource => $"{resource.Kind}={resource.Count}"),
                [$"{UsesNetworks}/{Networks.IsEmpty}"],
                [$"{(int)RequiredCapabilities}/{(int)Restrictions}/{isPushed}"]);
            return new RankingKey(Strategy, NanoCpus, MemoryBytes, Estimate?.SizeKey ?? 0, otherRequirements);
        }
    }

    private static string? FindMissingNetwork(ServiceSpec spec, StateSnapshot state) =>
        spec.Template.Networks.Select(attachment => attachment.Network)
            .FirstOrDefault(id => !NodeNetworks.Has(id) && state.Network(new(id))?.IsVisibleIn(spec.Namespace) != true);

    /// <summary>Prefixes each item with its length, so that different lists never give the same text.</summary>
    private static string Encode(params ReadOnlySpan<IEnumerable<string>> lists)
    {
        var text = new StringBuilder();
        foreach (var list in lists)
        {
            foreach (var item in list)
                text.Append(item.Length).Append(':').Append(item);
            text.Append(';');
        }
        return text.ToString();
    }
}

/// <param name="SizeClass">the bucket of the task's estimated load; 0 without an estimate</param>
/// <param name="Other">all other requirements, encoded as text</param>
internal readonly record struct RankingKey(
    SchedulingStrategy Strategy, long NanoCpus, long MemoryBytes, int SizeClass, string Other);
