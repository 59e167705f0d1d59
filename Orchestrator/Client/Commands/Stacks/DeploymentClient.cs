using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

internal static class DeploymentClient
{
    private const string Stacks = "swarmnet/v1/stacks";

    /// <summary>Above the manager's own limit, which allows for slow registries and admission plugins.</summary>
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(6);

    private static readonly TimeSpan TimeoutPerObject = TimeSpan.FromSeconds(10);

    /// <summary>A client for requests that take longer with each object that they contain.</summary>
    public static ApiClient For(Invocation cli, int objects)
    {
        var timeout = cli.Api.Timeout + (TimeoutPerObject * objects);
        return new(cli.Address, cli.Context.Clock) { Timeout = timeout < MaxTimeout ? timeout : MaxTimeout };
    }

    /// <param name="cli">in an existing namespace, in which the caller may deploy</param>
    /// <param name="isSubmission">false changes nothing</param>
    public static async Task<StackPlanDto> SendAsync(
        Invocation cli, string stack, DesiredStackDto document, bool isSubmission, CancellationToken ct)
    {
        using var api =
            For(cli, document.Namespaces.Sum(ns => ns.Services.Count + ns.Secrets.Count + ns.Configs.Count));
        var body = ApiBody.Of(document, DeploymentJson.Wire.DesiredStackDto);
        if (body.Json.Length > DesiredStackDto.MaxBytes)
            throw CliException.Usage(
                $"the stack exceeds {DesiredStackDto.MaxBytes >> 20} MiB of JSON, so nothing was sent", null,
                "Split it.");
        var path = ApiQuery.Path(Stacks, stack, isSubmission ? "/deploy" : "/plan");
        try
        {
            return await api.PostAsync(path, body, DeploymentJson.Wire.StackPlanDto, ct);
        }
        catch (CliException e) when (e.Causes is { } causes)
        {
            // A suggested command needs the flag for its own namespace.
            IEnumerable<string> Texts(Func<ErrorCauseDto, string?> textOf) => causes
                .Where(one => textOf(one) is not null)
                .Select(one => StackDeployment.In(cli, document, one.Namespace).Hints.Apply(textOf(one)!));
            var fixes = Texts(cause => cause.Fix).Distinct().Append(e.Fix).OfType<string>();
            // An object that only an administrator can apply has the exit code of an invalid one.
            var exitCode = e.Code == ErrorCodes.Forbidden && causes[0].Fix is not null ? ExitCode.Failed : e.ExitCode;
            throw new CliException(
                exitCode, e.Message, string.Join('\n', Texts(one => one.Message)), string.Join('\n', fixes))
            {
                Code = e.Code,
            };
        }
    }

    public static JsonNode JsonOf(StackPlanDto plan) =>
        JsonSerializer.SerializeToNode(plan, DeploymentJson.Wire.StackPlanDto)!;

    public static Task<ProjectStateDto> GetProjectStateAsync(this ApiClient api, string stack, CancellationToken ct) =>
        api.GetAsync(ApiQuery.Path(Stacks, stack, "/project"), () => DeploymentJson.Wire.ProjectStateDto, ct);

    /// <param name="namespaces">an empty name stands for the namespace of the request</param>
    public static Task<ManifestStateDto> GetManifestStateAsync(
        this ApiClient api, IEnumerable<string> namespaces, CancellationToken ct)
    {
        var query = string.Join('&', namespaces.Select(name => $"namespace={Uri.EscapeDataString(name)}"));
        return api.GetAsync($"/swarmnet/v1/manifest-state?{query}", () => DeploymentJson.Wire.ManifestStateDto, ct);
    }

    public static Task<DeploymentPlanDto> ValidateRemovalsAsync(
        this ApiClient api, DeploymentDto removals, CancellationToken ct) =>
        api.PostAsync(
            "/swarmnet/v1/deployments/plan", ApiBody.Of(removals, DeploymentJson.Wire.DeploymentDto),
            DeploymentJson.Wire.DeploymentPlanDto, ct);
}
