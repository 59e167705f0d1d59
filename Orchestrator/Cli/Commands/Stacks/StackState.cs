using Orchestrator.Api.Contracts;
using Orchestrator.Cli.Commands.Networks;
using Orchestrator.Cli.Commands.Secrets;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Syntax;
using Orchestrator.Compose;

namespace Orchestrator.Cli.Commands.Stacks;

/// <summary>What the cluster has, as far as a stack may be made of it.</summary>
internal sealed record StackState
{
    /// <summary>Those whose names begin with that of the stack; others' services may be among them.</summary>
    public IReadOnlyList<ServiceDto> Services { get; init; } = [];

    public IReadOnlyList<NetworkDto> Networks { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Secrets { get; init; } = [];

    public IReadOnlyList<TaskFileDto> Configs { get; init; } = [];

    /// <summary>Names of the secrets that hold something else than the plan has for them.</summary>
    public IReadOnlySet<string> OtherSecrets { get; init; } = ImmutableHashSet<string>.Empty;

    public static async Task<StackState> ReadAsync(Invocation run, StackPlan plan, CancellationToken ct)
    {
        var named = FilterSyntax.ToJson([new("name", plan.Name + "_")]);
        var secrets = await FilesAsync(run, TaskFileClient.Secret, plan.Secrets, ct);
        return new StackState
        {
            Services = await run.Api.ListServicesAsync(named, withStatus: false, ct),
            Networks = await run.Api.ListNetworksAsync(null, ct),
            Secrets = secrets,
            Configs = await FilesAsync(run, TaskFileClient.Config, plan.Configs, ct),
            OtherSecrets = await OtherAsync(run, plan.Secrets, secrets, ct),
        };
    }

    private static async Task<IReadOnlyList<TaskFileDto>> FilesAsync(
        Invocation run, ArgumentKind kind, ImmutableArray<PlannedFile> planned, CancellationToken ct) =>
        planned.IsEmpty ? [] : await run.Api.ListFilesAsync(kind, null, ct);

    private static async Task<IReadOnlySet<string>> OtherAsync(
        Invocation run, ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> secrets, CancellationToken ct)
    {
        var other = ImmutableHashSet.CreateBuilder<string>(StringComparer.Ordinal);
        foreach (var file in planned)
            if (file.Request is { } wanted && secrets.FirstOrDefault(one => one.Spec.Name == file.Name) is { } secret
                && !await HasAsync(run, secret, wanted, ct))
                other.Add(file.Name);
        return other.ToImmutable();
    }

    /// <summary>
    /// The data of a secret is never shown. An update with the labels that it has changes nothing, and is refused when
    /// the data is another.
    /// </summary>
    private static async Task<bool> HasAsync(
        Invocation run, TaskFileDto secret, TaskFileSpecDto wanted, CancellationToken ct)
    {
        var same = new TaskFileSpecDto { Name = secret.Spec.Name, Labels = secret.Spec.Labels, Data = wanted.Data };
        try
        {
            await run.Api.UpdateFileAsync(TaskFileClient.Secret, secret, same, ct);
            return true;
        }
        catch (CliException e) when (e.Code == ErrorCodes.ImmutableField)
        {
            return false;
        }
    }
}
