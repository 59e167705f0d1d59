using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A stack is nothing of its own: what has its name in a label belongs to it.</summary>
internal static class StackNames
{
    /// <inheritdoc cref="StackLabels.Applied"/>
    public const string Applied = StackLabels.Applied;

    public static ArgumentKind Kind { get; } = new("stack", async (api, ct) =>
        (await api.ListServicesAsync(null, withStatus: false, ct)).Select(Of).OfType<string>());

    public static KeyValuePair<string, string> Filter(string stack) => new("label", $"{StackLabels.Namespace}={stack}");

    public static string FilterJson(string stack) => FilterSyntax.ToJson([Filter(stack)])!;

    /// <summary>null for a service of no stack.</summary>
    public static string? Of(ServiceDto service) => Of(service.Spec.Labels);

    public static string? Of(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(StackLabels.Namespace);

    /// <summary><c>Kind/name</c> of the Kubernetes object; null for anything that is not from a manifest.</summary>
    public static string? OriginOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(ManifestLabels.Origin);

    /// <summary>The services of all stacks, by the stack's name in the order of people.</summary>
    public static async Task<IReadOnlyList<IGrouping<string, ServiceDto>>> ListAsync(
        Invocation run, CancellationToken ct)
    {
        var services = await run.Api.ListServicesAsync(
            FilterSyntax.ToJson([new("label", StackLabels.Namespace)]), withStatus: false, ct);
        return [.. services.GroupBy(service => Of(service) ?? "").OrderBy(stack => stack.Key, NaturalOrder.Instance)];
    }

    /// <returns>what to say when nothing has its label</returns>
    public static async Task<CliException> NothingInAsync(Invocation run, string stack, CancellationToken ct) => new(
        ExitCode.NotFound, $"nothing found in stack: {stack}", null,
        Suggestions.DidYouMean(stack, (await ListAsync(run, ct)).Select(known => known.Key))
            ?? "List the stacks: swarmnet stack ls");

    /// <summary>The names of all that it makes begin with its own.</summary>
    /// <exception cref="CliException">no such name would be taken</exception>
    public static string Check(string name) =>
        name.Length > 0 && char.IsAsciiLetterOrDigit(name[0])
            && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? name
            : throw CliException.Usage(
                $"\"{name}\" is not a valid stack name", null,
                "Use letters, digits, - and _, starting with a letter or digit: swarmnet stack deploy shop");
}
