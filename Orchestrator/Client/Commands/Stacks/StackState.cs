using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Stacks;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The existing cluster objects that are relevant to a stack.</summary>
internal sealed record StackState
{
    /// <summary>At least the services with the stack's name prefix. Some may belong to other owners.</summary>
    public IReadOnlyList<ServiceDto> Services { get; init; } = [];

    public IReadOnlyList<NetworkDto> Networks { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Secrets { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Configs { get; init; } = [];

    /// <summary>The service names. Each is a DNS name with ports, like a Kubernetes Service.</summary>
    public IReadOnlyList<ServiceNameDto> Names { get; init; } = [];

    /// <summary>Null if the caller may not list them.</summary>
    public IReadOnlyList<BackupPolicyDto>? Backups { get; init; } = [];

    /// <summary>The gateway's ports. Fetched only for Kubernetes manifests.</summary>
    public GatewayPortsDto Gateway { get; init; } = new();

    /// <summary>Names of the secrets whose data differs from the plan.</summary>
    public IReadOnlySet<string> ChangedSecrets { get; init; } = ImmutableHashSet<string>.Empty;

    public static async Task<StackState> ReadAsync(Invocation cli, StackPlan plan, bool prunes, CancellationToken ct)
    {
        var prefixFilter = FilterSyntax.ToJson([new("name", plan.Name + "_")]);
        var usesPodsOrNames = !plan.ServiceNames.IsEmpty
            || plan.Services.Any(service => service.Spec.TaskTemplate?.Pod?.Containers is [_, ..]);
        var state = new StackState
        {
            Services = await cli.Api.ListServicesAsync(prefixFilter, withStatus: false, ct),
            Networks = await cli.Api.ListNetworksAsync(null, ct),
            Secrets = await ListIfPlannedAsync(cli, SecretOrConfigClient.Secret, plan.Secrets, ct),
            Configs = await ListIfPlannedAsync(cli, SecretOrConfigClient.Config, plan.Configs, ct),
        };
        if (usesPodsOrNames)
            state = state with { Names = await cli.Api.ListServiceNamesAsync(null, ct) };
        else if (prunes) // a role without access to service names can still prune
            state = state with { Names = await cli.Api.ListVisibleServiceNamesAsync(null, ct) };
        state = await state.CompareSecretsAsync(cli, plan, ct);
        var mayAffectBackups = prunes || !plan.Backups.IsEmpty || state.ChangedSecrets.Count > 0
            || state.Services.Any(service => service.Spec.Mounts().Any());
        return mayAffectBackups ? state with { Backups = await cli.Api.TryListBackupPoliciesAsync(ct) } : state;
    }

    /// <summary>The whole namespace, without <see cref="ChangedSecrets"/>.</summary>
    public static async Task<StackState> ReadAllAsync(Invocation cli, CancellationToken ct) => new()
    {
        Names = await cli.Api.ListServiceNamesAsync(null, ct),
        // Read configs before services: a concurrent "apply" writes its configs last, so their services already exist.
        Configs = await cli.Api.ListFilesAsync(SecretOrConfigClient.Config, null, ct),
        Services = await cli.Api.ListServicesAsync(null, withStatus: false, ct),
        Networks = await cli.Api.ListNetworksAsync(null, ct),
        Secrets = await cli.Api.ListFilesAsync(SecretOrConfigClient.Secret, null, ct),
        Backups = await cli.Api.TryListBackupPoliciesAsync(ct),
        Gateway = await RouteClient.GatewayPortsAsync(cli, ct),
    };

    /// <param name="cli">scoped to another namespace, because the new one does not exist yet</param>
    public static async Task<StackState> OfNewNamespaceAsync(Invocation cli, CancellationToken ct) =>
        new() { Gateway = await RouteClient.GatewayPortsAsync(cli, ct) };

    public async Task<StackState> CompareSecretsAsync(Invocation cli, StackPlan plan, CancellationToken ct)
    {
        var changed = ImmutableHashSet.CreateBuilder<string>(StringComparer.Ordinal);
        foreach (var planned in plan.Secrets)
            if (planned.Request is { } desired
                && Secrets.FirstOrDefault(secret => secret.Spec.Name == planned.Name) is { } current
                && !await HasSameDataAsync(cli, current, desired, ct))
                changed.Add(planned.Name);
        return this with { ChangedSecrets = changed.ToImmutable() };
    }

    private static async Task<IReadOnlyList<TaskFileDto>> ListIfPlannedAsync(
        Invocation cli, ArgumentKind kind, ImmutableArray<PlannedFile> planned, CancellationToken ct) =>
        planned.IsEmpty ? [] : await cli.Api.ListFilesAsync(kind, null, ct);

    public static async Task<bool> HasSameDataAsync(
        Invocation cli, TaskFileDto secret, TaskFileSpecDto desired, CancellationToken ct)
    {
        if ((desired.Driver ?? secret.Spec.Driver) is not null)
            return desired.Driver?.Name == secret.Spec.Driver?.Name
                && StackChanges.IsSame(desired.Driver?.Options, secret.Spec.Driver?.Options);
        // The update cannot compare empty data, which the daemon treats as omitted. So the allow-empty label decides.
        if (desired.Data is { IsEmpty: true } && !FileLabels.AllowsEmpty(secret.Spec.Labels))
            return false;
        return await HasDataAsync(cli, secret, desired.Data, ct);
    }

    /// <summary>The API never returns secret data, so this sends a no-op update, which fails for other data.</summary>
    public static async Task<bool> HasDataAsync(
        Invocation cli, TaskFileDto secret, ReadOnlyMemory<byte>? data, CancellationToken ct)
    {
        var probe = new TaskFileSpecDto { Name = secret.Spec.Name, Labels = secret.Spec.Labels, Data = data };
        try
        {
            await cli.Api.UpdateFileAsync(SecretOrConfigClient.Secret, secret, probe, ct);
            return true;
        }
        catch (CliException e) when (e.Code == ErrorCodes.ImmutableField)
        {
            return false;
        }
    }
}
