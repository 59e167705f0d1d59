using System.Text;
using Orchestrator.Control.Scheduling.Loads;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Scheduling;

/// <summary>What a group of equal tasks asks of a node, worked out once for all of them.</summary>
internal sealed class SchedulingRequest
{
    private static readonly NodeResources Nothing = new();

    private readonly NodeResources _reserved;

    public SchedulingRequest(ServiceId service, ulong revision, ServiceSpec spec, StateSnapshot state)
    {
        (Service, Revision, Spec) = (service, revision, spec);
        var current = state.Service(service) is { } stored ? state.ScaledSpecOf(stored) : spec;
        _reserved = spec.Template.TotalReservations() ?? Nothing;
        Generic = [.. _reserved.Generic.Where(resource => resource.Count != 0)];
        var constraints = ParsedConstraints.Of(spec);
        (Constraints, Wishes) = (constraints.Hard, constraints.Soft);
        var placement = spec.Template.Placement;
        Platforms = placement?.Platforms ?? [];
        MaxReplicasPerNode = placement?.MaxReplicasPerNode ?? 0;
        Branches = placement is null ? [] : [.. placement.Spread.Select(NodeAttribute.Find).OfType<NodeAttribute>()];
        Ports = spec.Endpoint is null ? [] : [.. HostPort.Of(spec)];
        Networks = state.NetworksOf(spec);
        PortRanges = spec.Endpoint is null ? [] : [.. Grants.RangesOf(spec.Endpoint, areChosen: !Networks.IsEmpty)];
        Plugins = NeededPlugins.Of(spec.Template);
        HasPodFieldsInFiles = TemplatedFiles.HavePodFields(state, spec.Template);
        Needs = OptionRules.RequiredAbilities(spec, current)
            | (spec.Namespace.Length > 0 || Networks.Any(static one => !one.SharedWith.IsEmpty)
                ? AgentAbilities.Teams : 0)
            | (PodFeatures.FirstOf(spec.Template) is null && !HasPodFieldsInFiles ? 0 : AgentAbilities.Pods)
            | (ContainerUser.HasOnlyGroup(spec.Template.Container.User) ? AgentAbilities.Pods : 0)
            | (spec.Template.NamesFiles() ? AgentAbilities.TaskFiles : 0)
            | (spec.Template.HasUploads() ? Uploads.Ability : 0)
            | (spec.Labels.ContainsKey(OneOffLabels.Source) ? AgentAbilities.OneOffs : 0)
            | (DriverSecrets.Of(state, spec.Template).Any() ? AgentAbilities.SecretDrivers : 0)
            | (spec.Template.AnyContainer(static one => one.NoNewPrivileges) ? AgentAbilities.NoNewPrivileges : 0)
            | (spec.Template.AnyContainer(TemplateExpander.HasConditions) ? AgentAbilities.Conditions : 0);
        Restrictions = spec.Restrictions | current.Restrictions;
        Needs |= SecurityFilters.RequiredAbilities(spec, Restrictions);
        Needs |= GatewayNeeds.Of(state, current, Networks);
        Needs |= ServiceNameNeeds.Of(state, Networks);
        Needs |= PrimaryNameNeeds.Of(state, Networks);
        Dependencies = Core.Model.Dependencies.Of(spec);
        // Changing the strategy replaces no tasks, so their revision may name an earlier one.
        Strategy = StrategyOf(current, state);
        Replicas = (int)Math.Min(int.MaxValue, current.Mode.AtOnce);
        LostNetwork = spec.Template.Networks.IsEmpty ? null : spec.Template.Networks.FirstOrDefault(attachment =>
            !NodeNetworks.Has(attachment.Network)
                && state.Network(new(attachment.Network))?.IsVisibleIn(spec.Namespace) != true)?.Network;
    }

    /// <summary>Of the service's newest template.</summary>
    public static SchedulingRequest Of(Service service, StateSnapshot state) => new(
        service.Id, service.TemplateRevision, state.Revision(service.Id, service.TemplateRevision)!.Spec, state);

    public static SchedulingStrategy StrategyOf(ServiceSpec spec, StateSnapshot state) =>
        ServiceOptions.Strategy.Of(spec) ?? state.Cluster?.Spec.Strategy ?? SchedulingStrategy.Spread;

    public ServiceId Service { get; }

    public ulong Revision { get; }

    public ServiceSpec Spec { get; }

    public SchedulingStrategy Strategy { get; }

    /// <summary>Only for the usage strategy. <see cref="SpecialNodes"/> sets it from the run's snapshot.</summary>
    public TaskDemand? Demand { get; set; }

    /// <summary>How many tasks the service runs at once.</summary>
    public int Replicas { get; }

    public long NanoCpus => _reserved.NanoCpus;

    public long MemoryBytes => _reserved.MemoryBytes;

    /// <summary>None of a kind, as some people's files have it, asks for nothing.</summary>
    public ImmutableArray<GenericResource> Generic { get; }

    public bool ReservesNothing => NanoCpus == 0 && MemoryBytes == 0 && Generic.IsEmpty;

    /// <summary>
    /// Expressions that do not parse were refused by the API; one that slips through is null, and met by no node.
    /// </summary>
    public ImmutableArray<Constraint?> Constraints { get; }

    /// <summary>Constraints that a node had better meet.</summary>
    public ImmutableArray<Constraint> Wishes { get; }

    public ImmutableArray<Platform> Platforms { get; }

    public ulong MaxReplicasPerNode { get; }

    public ImmutableArray<HostPort> Ports { get; }

    /// <summary>Ranges of ports: one free number of each is enough.</summary>
    public ImmutableArray<PortConfig> PortRanges { get; }

    /// <summary>Networks on which each task needs an address.</summary>
    public ImmutableArray<SwarmNetwork> Networks { get; }

    /// <summary>The first of them whose traffic may leave no host as it is.</summary>
    public SwarmNetwork? EncryptedNetwork
    {
        get
        {
            foreach (var network in Networks)
                if (network.Spec.IsEncrypted)
                    return network;
            return null;
        }
    }

    /// <summary>Id of a network that was removed or unshared since the tasks were made; null for none.</summary>
    public string? LostNetwork { get; }

    /// <summary>Its node must understand what it is told of networks, also where they are the node's own.</summary>
    public bool NamesNetworks => !Networks.IsEmpty || !Spec.Template.Networks.IsEmpty;

    /// <summary>What its node's version of swarmnet must be able to do.</summary>
    public AgentAbilities Needs { get; }

    public bool HasPodFieldsInFiles { get; }

    public HostRestrictions Restrictions { get; }

    public ImmutableArray<string> Plugins { get; }

    public ImmutableArray<Dependency> Dependencies { get; }

    /// <summary>What the tasks are spread over before nodes, outermost first.</summary>
    public ImmutableArray<NodeAttribute> Branches { get; }

    /// <param name="level">of <see cref="Branches"/>, from 0</param>
    public string BranchOf(Node node, int level) => Branches[level].ValueOf(node) ?? "";

    /// <summary>How many of the wishes the node does not meet: fewer is better, before all else.</summary>
    public int UnmetWishes(Node node)
    {
        var unmet = 0;
        foreach (var wish in Wishes)
            unmet += wish.Holds(node) ? 0 : 1;
        return unmet;
    }

    /// <summary>Requests with equal ones ask the same of a node, but for what depends on their own tasks.</summary>
    public PoolKey PoolKey
    {
        get
        {
            var placement = Spec.Template.Placement;
            var hasMounts = Spec.Template.HasMounts();
            var isPushed = Spec.Template.AnyContainer(static container => PushedReference.IsPushed(container.Image));
            var hasGrown = Networks.Any(static network => !network.ExtraSubnets.IsEmpty);
            var isPlain = Constraints.IsEmpty && Wishes.IsEmpty && placement is null or { Spread.IsEmpty: true };
            isPlain = isPlain && Platforms.IsEmpty && Plugins.IsEmpty && Generic.IsEmpty && !NamesNetworks
                && Needs == AgentAbilities.None && Restrictions == HostRestrictions.None && !hasMounts && !isPushed;
            var rest = isPlain ? "" : Joined(
                Constraints.Select(constraint => constraint?.Text ?? ""), Wishes.Select(wish => wish.Text),
                placement?.Spread ?? [], Platforms.Select(platform => $"{platform.Os}/{platform.Architecture}"),
                Plugins,
                Generic.Select(resource => $"{resource.Kind}={resource.Count}"),
                Networks.IsEmpty ? NamesNetworks ? ["own"] : [] : ["overlay"],
                [$"{(int)Needs}/{(int)Restrictions}/{hasMounts}/{isPushed}/{hasGrown}"]);
            return new PoolKey(Strategy, NanoCpus, MemoryBytes, Demand?.Class ?? 0, rest);
        }
    }

    /// <summary>Texts of which no two lists of lists make the same.</summary>
    private static string Joined(params ReadOnlySpan<IEnumerable<string>> lists)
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

/// <param name="Rest">all else that is asked, as text</param>
internal readonly record struct PoolKey(
    SchedulingStrategy Strategy, long NanoCpus, long MemoryBytes, int DemandClass, string Rest);
