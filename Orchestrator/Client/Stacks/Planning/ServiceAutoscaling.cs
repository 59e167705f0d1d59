using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates the autoscaling extension, a map of policy keys plus <c>promql</c>, into labels.</summary>
/// <remarks>A policy whose target is <c>query</c> or <c>query-value</c> needs a PromQL query, and vice versa.</remarks>
internal static class ServiceAutoscaling
{
    public const string Key = "x-swarmnet-autoscale";

    /// <param name="labels">the service's <c>deploy.labels</c></param>
    public static IEnumerable<KeyValuePair<string, string>> Labels(
        Section service, IReadOnlyDictionary<string, string>? labels)
    {
        var (policy, query) = (AutoscaleOptions.Policy, AutoscaleOptions.Query);
        if (service.Child(Key) is not { } section)
        {
            if (policy.Validate(labels?.GetValueOrDefault(policy.Label)) is { } problem)
                service.Error("deploy.labels", problem);
            return [];
        }
        var text = string.Join(',', AutoscaleSyntax.Keys.SelectMany(
            key => section.Texts(key).Select(value => $"{key}={value.Text}")));
        List<KeyValuePair<string, string>> result = [new(policy.Label, text)];
        var promql = section.Text("promql");
        if (promql is not null)
            result.Add(new(query.Label, promql.Trim()));
        section.ReportUnknownKeys();
        var (parsed, expected) = AutoscaleSyntax.Parse(text);
        var hasPromql = promql is not null || labels?.ContainsKey(query.Label) == true;
        if (result.Select(label => label.Key).FirstOrDefault(key => labels?.ContainsKey(key) == true) is { } duplicate)
            section.Error($"deploy.labels also has {duplicate}: remove one of the two");
        else if (parsed is null)
            section.Error($"expected {expected}");
        else if (parsed.HasQuery != hasPromql)
            section.Error("promql needs the target query or query-value, and those need promql");
        return result;
    }
}
