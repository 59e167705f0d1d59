namespace Orchestrator.Control.Store;

/// <summary>The ways in which a spec refers to another object. Each member describes the form of its targets.</summary>
public enum ReferenceKind
{
    /// <summary>The id of a version of a secret or config, which a container gets as a file or a variable.</summary>
    FileVersion,

    /// <summary>The name of a secret with an ingress host's certificate or basic auth; the current version.</summary>
    DomainSecret,

    /// <summary>The name of a config with an ingress host's error or maintenance page; the current version.</summary>
    DomainConfig,

    /// <summary>The name of a secret with registry credentials; always the current version.</summary>
    PullSecret,

    /// <summary>The id of one of the cluster's networks.</summary>
    Network,

    Image,

    /// <summary>The name of a volume, whose templates are not expanded.</summary>
    Volume,

    ServiceAccount,

    /// <summary>The name or id of a service whose network or volumes the tasks share.</summary>
    SharedService,

    /// <summary>The name or id of a service that must start first, and stops last.</summary>
    Dependency,

    /// <summary>The URL of a forward authentication service.</summary>
    AuthServer,
}

/// <summary>Lists a spec's references, for the store's indexes, in-use checks, removal order and warnings.</summary>
public static class SpecReferences
{
    public static ImmutableArray<ReferenceKind> Kinds { get; } = [.. Enum.GetValues<ReferenceKind>()];

    /// <returns>the targets, which need not exist and may repeat</returns>
    public static IEnumerable<string> Of(ServiceSpec spec, ReferenceKind kind) => kind switch
    {
        ReferenceKind.FileVersion => FilesOf(spec).Select(file => file.Id.Value),
        ReferenceKind.DomainSecret => GatewayOptions.SecretsOf(spec),
        ReferenceKind.DomainConfig => GatewayOptions.ConfigsOf(spec.Labels),
        ReferenceKind.PullSecret => spec.Labels.GetValueOrDefault(WorkloadLabels.PullSecrets)?.Split(',') ?? [],
        ReferenceKind.Network => spec.Template.Networks.Select(net => net.Network).Where(id => !NodeNetworks.Has(id)),
        ReferenceKind.Image => spec.Template.AllImages(),
        ReferenceKind.Volume => VolumesOf(spec).Select(mount => mount.Source),
        ReferenceKind.ServiceAccount => ServiceOptions.ServiceAccount.Of(spec) is { Length: > 0 } name ? [name] : [],
        ReferenceKind.SharedService => Dependencies.Of(spec).Select(source => source.Service),
        ReferenceKind.Dependency => ServiceOptions.DependsOn.Of(spec).Select(dependency => dependency.Service),
        ReferenceKind.AuthServer => GatewayOptions.AuthAddressesOf(spec.Labels).Select(address => address.Url),
    };

    public static ImmutableArray<FileReference> FilesOf(ServiceSpec spec) =>
        spec.Template.AllSecrets().AddRange(spec.Template.AllConfigs());

    public static IEnumerable<Mount> VolumesOf(ServiceSpec spec) => spec.Template.AllMounts()
        .Where(mount => mount is { Type: MountType.Volume, Source.Length: > 0 } && !mount.IsScratch()); // not emptyDir

    /// <summary>Whether the spec refers to this version of a secret or config (a "file"), by id or by name.</summary>
    public static bool Include(ServiceSpec spec, SecretOrConfig file)
    {
        if (Of(spec, ReferenceKind.FileVersion).Contains(file.Id.Value))
            return true;
        if (file.IsReplaced || file.Namespace != spec.Namespace)
            return false;
        var names = file is Secret
            ? Of(spec, ReferenceKind.DomainSecret).Concat(Of(spec, ReferenceKind.PullSecret))
            : Of(spec, ReferenceKind.DomainConfig);
        return names.Contains(file.Name, StringComparer.OrdinalIgnoreCase);
    }
}
