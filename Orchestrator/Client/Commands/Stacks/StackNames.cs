using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A stack is the set of objects whose stack label has its name.</summary>
internal static class StackNames
{
    /// <inheritdoc cref="StackLabels.Applied"/>
    public const string Applied = StackLabels.Applied;

    public static ArgumentKind Kind { get; } = new("stack", async (api, ct) =>
        (await api.ListServicesAsync(null, withStatus: false, ct)).Select(Of).OfType<string>());

    public static KeyValuePair<string, string> Filter(string stack) => new("label", $"{StackLabels.Namespace}={stack}");

    public static string FilterJson(string stack) => FilterSyntax.ToJson([Filter(stack)])!;

    public static Task<IReadOnlyList<ServiceDto>> ListStackServicesAsync(
        this ApiClient api, string stack, CancellationToken ct) =>
        api.ListServicesAsync(FilterJson(stack), withStatus: false, ct);

    /// <summary>null if the service belongs to no stack.</summary>
    public static string? Of(ServiceDto service) => Of(service.Spec.Labels);

    public static string? Of(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(StackLabels.Namespace);

    /// <summary><c>Kind/name</c> of the Kubernetes object; null for anything that is not from a manifest.</summary>
    public static string? OriginOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(WorkloadLabels.Origin);

    public static async Task<IReadOnlyList<IGrouping<string, ServiceDto>>> ListAsync(
        Invocation cli, CancellationToken ct)
    {
        var services = await cli.Api.ListServicesAsync(
            FilterSyntax.ToJson([new("label", StackLabels.Namespace)]), withStatus: false, ct);
        return [.. services.GroupBy(service => Of(service) ?? "").OrderBy(stack => stack.Key, NaturalOrder.Instance)];
    }

    public static async Task<CliException> NoStackAsync(Invocation cli, string stack, CancellationToken ct) => new(
        ExitCode.NotFound, $"nothing found in stack: {stack}", null,
        Suggestions.DidYouMean(stack, (await ListAsync(cli, ct)).Select(known => known.Key))
            ?? "List the stacks: swarmnet stack ls");

    /// <summary>The stack name prefixes the names of the stack's objects.</summary>
    /// <exception cref="CliException">the name would make those names invalid</exception>
    public static string Check(string name) =>
        name.Length > 0 && char.IsAsciiLetterOrDigit(name[0])
            && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? name
            : throw CliException.Usage(
                $"\"{name}\" is not a valid stack name", null,
                "Use letters, digits, - and _, starting with a letter or digit: swarmnet stack deploy shop");
}
