using System.CommandLine;
using Orchestrator.Client.Specs;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Deploys the service of a disabled profile without tasks, so that <c>exec --new</c> can copy it. A
/// deployment provides what a job alone cannot: the image, project files, secrets and a name for allow-lists.</summary>
internal sealed class DormantService(string stack, string name)
{
    private static readonly string[] Lists = [ComposeFiles.Profiles, ComposeFiles.Files, ComposeFiles.EnvironmentFiles];
    private static readonly string[] Switches = [StackBuild.FlagName, ImageFlags.WithAuth];

    /// <summary>The options that start tasks, or that include other services in a deployment.</summary>
    private static readonly ServiceOption[] Starters =
        [AutoscaleOptions.Policy, ServiceOptions.Schedule, ServiceOptions.Run, ServiceOptions.DependsOn];

    public static IEnumerable<Option> Flags() =>
    [
        Flag.List(ComposeFiles.Profiles,
            "With --new, read the service from the Compose files, with this profile enabled", "profile"),
        Flag.List(ComposeFiles.Files, "With --profile, a Compose file, as for stack deploy", "file"),
        Flag.List(ComposeFiles.EnvironmentFiles, "With --profile, a file with the Compose files' variables", "file"),
        Flag.Switch(StackBuild.FlagName, "With --profile, build the service's image and push it to the nodes first"),
        Flag.Switch(ImageFlags.WithAuth, "With --profile, send the registry credentials for the service's image"),
    ];

    /// <returns>one of <see cref="Flags"/> that the command has; null if it has none</returns>
    public static string? GivenFlag(Invocation cli) => Lists.Concat(Switches).FirstOrDefault(cli.IsGiven);

    /// <summary>Leaves a service alone that a real deployment has created, or that a user has scaled up.</summary>
    /// <param name="name"><c>STACK_SERVICE</c></param>
    /// <returns>the exit code of the deployment</returns>
    public static async Task<int> DeployAsync(Invocation cli, string name, CancellationToken ct)
    {
        var stacks = await StackNames.ListAsync(cli, ct);
        var stored = stacks.SelectMany(services => services).FirstOrDefault(service => service.Spec.Name == name);
        if (stored is not null && !IsDormant(stored.Spec))
        {
            cli.Error.WriteLine($"Warning: service {name} is deployed, so the Compose files are not read");
            return ExitCode.Ok;
        }
        var stack = stacks.Select(services => services.Key)
            .Where(key => name.StartsWith($"{key}_", StringComparison.Ordinal)).MaxBy(key => key.Length)
            ?? throw new CliException(ExitCode.NotFound, $"{name} is not a service of a deployed stack", null,
                "Name it as STACK_SERVICE, and deploy the stack first. List the stacks: swarmnet stack ls");
        using var deploy = cli.Step(StackDeploy.Build(),
        [
            .. Lists.SelectMany(flag => cli.List(flag).Select(value => $"{flag}={value}")),
            .. Switches.Where(cli.IsOn), "--detach", "--", stack, name,
        ]);
        var files = ComposeFiles.Of(deploy);
        if (ManifestFiles.AreManifests(files))
            throw CliException.Usage($"{ComposeFiles.Profiles} applies only to Compose files, not to manifests");
        return await new ComposeStack(deploy, files, new(deploy, isDryRun: false)) { Dormant = new(stack, name) }
            .RunAsync(ct);
    }

    /// <summary>Changes the planned spec in place. As with <c>docker compose run</c>, it publishes nothing.</summary>
    public void RemoveTasks(StackPlan plan)
    {
        var spec = plan.Services.FirstOrDefault(service => service.Spec.Name == name)?.Spec
            ?? throw CliException.Usage($"the files have no service {name}");
        if (spec.Mode?.ReplicatedJob is { } job)
            job.TotalCompletions = 0;
        else if (spec.Mode?.Replicated is { } replicated)
            replicated.Replicas = 0;
        else
            throw CliException.Usage($"service {name} is global, so it cannot be deployed without tasks", null,
                $"Deploy it first: swarmnet stack deploy {ComposeFiles.Profiles} PROFILE {stack} {name}");
        spec.EndpointSpec?.Ports = null;
        spec.Labels = (spec.Labels ?? ImmutableDictionary<string, string>.Empty).Where(label => IsKept(label.Key))
            .Append(new(OneOffLabels.Dormant, "true")).ToDictionary();
    }

    /// <summary>A command must not, as a side effect, change an object on which running services depend.</summary>
    /// <exception cref="CliException">the files differ from the stack in such an object</exception>
    public void RequireNoOtherChange(StackPlanDto preview)
    {
        var changed = preview.Namespaces.SelectMany(ns => ns.Changes)
            .Where(change => change.Action is not (StackChangeDto.Create or StackChangeDto.None)
                && !(change.Kind == StackChangeDto.Service && change.Name == name))
            .Select(change => $"{change.Kind.Replace('-', ' ')} {change.Name}").ToList();
        if (changed.Count > 0)
            throw new CliException(
                ExitCode.Conflict, $"the files would also change {string.Join(", ", changed)}, so nothing was sent",
                null, $"Use the files and variables with which stack {stack} is deployed, or deploy it first");
    }

    private static bool IsDormant(ServiceSpecDto spec) => spec.Labels?.ContainsKey(OneOffLabels.Dormant) == true
        && spec.Mode is { Replicated.Replicas: 0 } or { ReplicatedJob.TotalCompletions: 0 };

    private static bool IsKept(string label) => !GatewayRules.IsProxyOption(label) && !Array.Exists(
        Starters, option => label == option.Label || label.StartsWith($"{option.Label}.", StringComparison.Ordinal));
}
