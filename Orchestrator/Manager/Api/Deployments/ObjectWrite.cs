using System.Text.Json;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Secrets;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>An operation of a deployment or rollback on one object. Each has the permission and the audit entry of the
/// API route that performs it alone. <see cref="WriteRunner"/> performs it.</summary>
/// <param name="Name">the object's name, as in <see cref="ApiException.ConflictsWith"/></param>
internal closed record ObjectWrite(string Action, string Kind, string Name)
{
    private const string Own = "/swarmnet/v1";

    /// <summary>Each write is authorized separately, so any of their permissions admits a deployment.</summary>
    public static List<Permission> Permissions { get; } =
    [
        .. from kind in (string[])["service", "service-name", "secret", "config"]
           from verb in (Verb[])[Verb.Create, Verb.Update, Verb.Delete]
           select new Permission(verb, kind),
        new(Verb.Create, "namespace"), new(Verb.Update, "namespace"), new(Verb.Create, "network"),
        new(Verb.Update, BackupEndpoints.Kind), new(Verb.Delete, BackupEndpoints.Kind), new(Verb.Plan, "service"),
    ];

    /// <summary>The route's permission, and its method and path. <c>{name}</c> stands for <see cref="Name"/>.</summary>
    public (Permission Permission, string Line) Route => this switch
    {
        CreateNamespace => (new(Verb.Create, Kind), $"POST {Own}/namespaces"),
        UpdateNamespace => (new(Verb.Update, Kind), $"POST {Own}/namespaces/{{name}}/update"),
        SetNetwork => (new(Verb.Create, Kind), "POST /networks/create"),
        CreateServiceName => (new(Verb.Create, Kind), $"POST {Own}/service-names"),
        UpdateServiceName => (new(Verb.Update, Kind), $"POST {Own}/service-names/{{name}}/update"),
        CreateFile or CreateService => (new(Verb.Create, Kind), $"POST /{Kind}s/create"),
        UpdateFile or UpdateService => (new(Verb.Update, Kind), $"POST /{Kind}s/{{name}}/update"),
        RotateFile => (new(Verb.Update, Kind), $"POST /{Kind}s/{{name}}/versions"),
        SetBackupPolicy => (new(Verb.Update, BackupEndpoints.Kind), $"POST {Own}/volume-backups/{{name}}"),
        BindPaths => (new(Verb.Update, "service"), $"POST {Own}/paths/bind"),
        RecordPaths => (new(Verb.Update, "service"), $"POST {Own}/stacks/{{name}}/paths"),
        CompareService => (new(Verb.Plan, Kind), $"POST {Own}/services/{{name}}/changes"),
        PlaceService => (new(Verb.Plan, Kind), $"POST {Own}/explain/services"),
        RemoveService or RemoveFile => (new(Verb.Delete, Kind), $"DELETE /{Kind}s/{{name}}"),
        RemoveServiceName => (new(Verb.Delete, Kind), $"DELETE {Own}/service-names/{{name}}"),
        RemoveBackupPolicy => (new(Verb.Delete, BackupEndpoints.Kind), $"DELETE {Own}/volume-backups/{{name}}"),
        Restore restore => (new(Verb.Rollback, "service"), $"POST {Own}/stacks/{restore.Revision.Stack}/rollback"),
    };

    /// <param name="retainsFile">keeps a copy of a secret or config for a rollback</param>
    public static Removal RemovalOf(string kind, string name, bool retainsFile = false) => kind switch
    {
        StackChangeDto.Service => new RemoveService(name),
        StackChangeDto.ServiceName => new RemoveServiceName(name),
        StackChangeDto.Secret or StackChangeDto.Config => new RemoveFile(FileKind.Of(kind), name, retainsFile),
        StackChangeDto.BackupPolicy => new RemoveBackupPolicy(name),
        _ => throw ApiException.Bad("Removals: Kind must be service, service-name, secret, config or backup-policy"),
    };

    /// <summary>The desired object as JSON, for its size limit and the <see cref="PlanIdentity"/>.</summary>
    public byte[] SerializeContent() => this switch
    {
        NamespaceWrite write => JsonSerializer.SerializeToUtf8Bytes(write.Spec, AccessJson.Wire.NamespaceDto),
        SetNetwork write => JsonSerializer.SerializeToUtf8Bytes(write.Spec, WireJson.Default.NetworkCreateDto),
        ServiceNameWrite write =>
            JsonSerializer.SerializeToUtf8Bytes(write.Spec, ServiceNameJson.Wire.ServiceNameSpecDto),
        FileWrite write => JsonSerializer.SerializeToUtf8Bytes(write.Spec, WireJson.Default.TaskFileSpecDto),
        SetBackupPolicy write => JsonSerializer.SerializeToUtf8Bytes(write.Spec, VolumeBackupJson.Wire.BackupPolicyDto),
        BindPaths write => JsonSerializer.SerializeToUtf8Bytes(write.Paths, PathJson.Wire.PathBindRequestDto),
        RecordPaths write => JsonSerializer.SerializeToUtf8Bytes(write.Table, PathJson.Wire.PathTableDto),
        ServiceWrite write => JsonSerializer.SerializeToUtf8Bytes(write.Spec, WireJson.Default.ServiceSpecDto),
        Removal or Restore => [],
    };

    internal closed record NamespaceWrite(string Action, NamespaceDto Spec)
        : ObjectWrite(Action, StackChangeDto.Namespace, Spec.Name!);

    internal sealed record CreateNamespace(NamespaceDto Spec) : NamespaceWrite("create", Spec);

    internal sealed record UpdateNamespace(NamespaceDto Spec) : NamespaceWrite("update", Spec);

    /// <summary>No route updates a network, so a change of its options counts as a replacement.</summary>
    internal sealed record SetNetwork(ApiContext Api, string Name, NetworkCreateDto Spec, bool IsNew)
        : ObjectWrite("create", StackChangeDto.Network, Name);

    internal closed record ServiceNameWrite(string Action, ServiceNameSpecDto Spec)
        : ObjectWrite(Action, StackChangeDto.ServiceName, Spec.Name!);

    internal sealed record CreateServiceName(ServiceNameSpecDto Spec) : ServiceNameWrite("create", Spec);

    internal sealed record UpdateServiceName(ServiceNameSpecDto Spec) : ServiceNameWrite("update", Spec);

    /// <summary>A file is a secret or a config.</summary>
    internal closed record FileWrite(string Action, FileKind FileKind, string Name, TaskFileSpecDto Spec)
        : ObjectWrite(Action, FileKind.Name, Name);

    internal sealed record CreateFile(FileKind FileKind, string Name, TaskFileSpecDto Spec)
        : FileWrite("create", FileKind, Name, Spec);

    internal sealed record UpdateFile(FileKind FileKind, string Name, TaskFileSpecDto Spec)
        : FileWrite("update", FileKind, Name, Spec);

    /// <param name="Deferred">the services that keep their version of the file</param>
    internal sealed record RotateFile(FileKind FileKind, string Name, TaskFileSpecDto Spec, string[] Deferred)
        : FileWrite("rotate", FileKind, Name, Spec);

    internal sealed record SetBackupPolicy(BackupPolicyDto Spec)
        : ObjectWrite("update", StackChangeDto.BackupPolicy, Spec.Volume);

    /// <param name="Name">the stack</param>
    internal sealed record BindPaths(ApiContext Api, string Name, PathBindRequestDto Paths)
        : ObjectWrite("bind", "paths", Name);

    /// <param name="Name">the stack</param>
    internal sealed record RecordPaths(string Name, PathTableDto Table) : ObjectWrite("record", "paths", Name);

    /// <param name="Spec">its secrets and configs are looked up by name</param>
    internal closed record ServiceWrite(string Action, ServiceSpecDto Spec)
        : ObjectWrite(Action, StackChangeDto.Service, Spec.Name!)
    {
        /// <inheritdoc cref="DesiredServiceDto.RegistryAuth"/>
        public string? RegistryAuth { get; init; }

        /// <inheritdoc cref="DesiredStackDto.ShowValues"/>
        public bool ShowsValues { get; init; }
    }

    internal sealed record CreateService(ServiceSpecDto Spec, bool MayFinish, bool ShowsPlacement)
        : ServiceWrite("create", Spec);

    /// <param name="IsDeployment">resumes a paused rollout, and never promotes a canary</param>
    /// <param name="IsForced">updates the service even if its spec is unchanged</param>
    internal sealed record UpdateService(ServiceSpecDto Spec, bool IsDeployment, bool IsForced)
        : ServiceWrite("update", Spec);

    /// <summary>The preview of an update, for a caller who may not write services.</summary>
    internal sealed record CompareService(ServiceSpecDto Spec) : ServiceWrite("compare", Spec);

    /// <summary>The preview of a creation, for a caller who may not write services.</summary>
    internal sealed record PlaceService(ServiceSpecDto Spec) : ServiceWrite("place", Spec);

    internal closed record Removal(string Kind, string Name) : ObjectWrite(StackChangeDto.Remove, Kind, Name);

    internal sealed record RemoveService(string Name) : Removal(StackChangeDto.Service, Name);

    internal sealed record RemoveServiceName(string Name) : Removal(StackChangeDto.ServiceName, Name);

    internal sealed record RemoveFile(FileKind FileKind, string Name, bool Retains) : Removal(FileKind.Name, Name);

    internal sealed record RemoveBackupPolicy(string Name) : Removal(StackChangeDto.BackupPolicy, Name);

    /// <summary>Returns an object to a revision. It also needs the permission to create or update the object.</summary>
    internal sealed record Restore(StackRevision Revision, string Action, string Kind, string Name)
        : ObjectWrite(Action, Kind, Name);
}
