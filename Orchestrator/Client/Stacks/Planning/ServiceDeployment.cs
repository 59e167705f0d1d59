using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a Compose service's <c>deploy</c> section, and the equivalent service-level keys.</summary>
internal sealed class ServiceDeployment(Section service)
{
    public Section Deploy { get; } = service.Child("deploy")
        ?? new Section(new YamlMap([], service.Location), service.PathOf("deploy"), service.Problems);

    public IReadOnlyDictionary<string, string>? Labels => Deploy.Map("labels");

    public string? EndpointMode => Deploy.Choice("endpoint_mode", "vip", "dnsrr");

    public ServiceModeDto Mode()
    {
        var mode = Deploy.Choice("mode", ModeNames.All) ?? ModeNames.Replicated;
        var replicas = Either(Deploy.Count("replicas"), "replicas", service.Count, "scale");
        if (replicas is not null && mode is ModeNames.Global or ModeNames.GlobalJob)
            Deploy.Error("replicas", $"mode {mode} runs one task on every node: remove replicas");
        return mode switch
        {
            ModeNames.Global => new ServiceModeDto { Global = new EmptyDto() },
            ModeNames.GlobalJob => new ServiceModeDto { GlobalJob = new EmptyDto() },
            ModeNames.ReplicatedJob => new ServiceModeDto
            {
                ReplicatedJob = new ReplicatedJobDto { MaxConcurrent = replicas, TotalCompletions = replicas },
            },
            _ => new ServiceModeDto { Replicated = new ReplicatedModeDto { Replicas = replicas } },
        };
    }

    public UpdateConfigDto? Update(string key, params string[] onFailure) =>
        Deploy.ReadChild(key, update => new UpdateConfigDto
        {
            Parallelism = update.Count("parallelism") ?? 1,
            Delay = update.Duration("delay") ?? 0,
            FailureAction = update.Choice("failure_action", onFailure),
            Monitor = update.Duration("monitor") ?? 0,
            MaxFailureRatio = update.Ratio("max_failure_ratio") ?? 0,
            Order = update.Choice("order", "stop-first", "start-first") ?? "",
        });

    public PlacementDto? Placement()
    {
        var block = Deploy.Child("placement");
        var placement = new PlacementDto
        {
            Constraints = block?.List("constraints"),
            Preferences = block is null ? null : Preferences(block),
            MaxReplicas = block?.Count("max_replicas_per_node") ?? 0,
            Platforms = service.Text("platform") is { Length: > 0 } platform ? [Platform(platform)] : null,
        };
        block?.ReportUnknownKeys();
        return placement == new PlacementDto() ? null : placement;
    }

    public ResourcesDto? Resources()
    {
        var resources = Deploy.Child("resources");
        var (max, reserved) = (resources?.Child("limits"), resources?.Child("reservations"));
        var limits = new ResourceLimitsDto
        {
            NanoCpus = Either(max?.Cpus("cpus"), "resources.limits.cpus", service.Cpus, "cpus") ?? 0,
            MemoryBytes = Either(max?.Bytes("memory"), "resources.limits.memory", service.Bytes, "mem_limit") ?? 0,
            Pids = Either(
                max?.Integer("pids", min: -1), "resources.limits.pids", key => service.Integer(key, min: -1),
                "pids_limit") ?? 0,
        };
        limits.Pids = Math.Max(0, limits.Pids);
        var reservations = new NodeResourcesDto
        {
            NanoCpus = reserved?.Cpus("cpus") ?? 0,
            MemoryBytes = Either(
                reserved?.Bytes("memory"), "resources.reservations.memory", service.Bytes, "mem_reservation") ?? 0,
            GenericResources = reserved is null ? null : Generic(reserved),
        };
        reserved?.Ignore("devices", "declare a generic resource on the nodes, and use generic_resources: "
            + "[{ discrete_resource_spec: { kind: gpu, value: 1 } }]");
        foreach (var section in new[] { max, reserved, resources })
            section?.ReportUnknownKeys();
        var (hasLimits, hasReservations) = (limits != new ResourceLimitsDto(), reservations != new NodeResourcesDto());
        return !hasLimits && !hasReservations ? null : new ResourcesDto
        {
            Limits = hasLimits ? limits : null,
            Reservations = hasReservations ? reservations : null,
        };
    }

    /// <summary>Call last, because every key that was not read counts as unknown.</summary>
    public void ReportUnknownKeys() => Deploy.ReportUnknownKeys();

    private static List<PlacementPreferenceDto>? Preferences(Section placement)
    {
        var preferences = placement.ReadEach("preferences", preference =>
            new PlacementPreferenceDto { Spread = new SpreadDto { SpreadDescriptor = preference.Text("spread") } });
        return preferences.Count > 0 ? preferences : null;
    }

    private static List<GenericResourceDto>? Generic(Section reservations)
    {
        var resources = reservations
            .ReadEach("generic_resources", item => item.ReadChild("discrete_resource_spec", Discrete))
            .Where(spec => spec?.Value > 0)
            .Select(spec => new GenericResourceDto { DiscreteResourceSpec = spec }).ToList();
        return resources.Count > 0 ? resources : null;
    }

    private static DiscreteResourceDto Discrete(Section resource) =>
        new() { Kind = resource.Text("kind"), Value = resource.Integer("value") ?? 0 };

    /// <summary>Parses <c>linux/arm64/v8</c>. The variant is ignored, since it only concerns the image.</summary>
    private static PlatformDto Platform(string text) => text.Split('/') switch
    {
        [var os, var architecture, ..] => new PlatformDto { Os = os, Architecture = architecture },
        _ => new PlatformDto { Os = "linux", Architecture = text },
    };

    /// <summary>A setting that both <c>deploy</c> and the service itself can have. They must agree.</summary>
    private T? Either<T>(T? deployed, string deployPath, Func<string, T?> read, string key) where T : struct
    {
        var serviceLevel = read(key);
        if (deployed is not null && serviceLevel is not null && !deployed.Equals(serviceLevel))
            service.Error(key, $"differs from deploy.{deployPath}: remove one of the two");
        return deployed ?? serviceLevel;
    }
}
