using System.Globalization;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates HorizontalPodAutoscalers into autoscaling options. Runs after Ingresses set domains.</summary>
internal static class PodAutoscalers
{
    private const string Kind = "HorizontalPodAutoscaler";
    private const long DefaultCpuPercent = 80;

    /// <summary>The spec of the workload's autoscaler; null if it has none.</summary>
    public static Field? Of(Workload workload, ObjectSet set) =>
        set.All(Kind).FirstOrDefault(autoscaler => Targets(autoscaler, workload))?.Spec;

    public static void Apply(ObjectSet set)
    {
        foreach (var autoscaler in set.All(Kind))
        {
            var target = autoscaler.Spec["scaleTargetRef"];
            var name = $"{Excerpt.Of(target["kind"].Text!)} {Excerpt.Of(target["name"].Text!)}";
            if (set.Workloads.Find(candidate => Targets(autoscaler, candidate)) is not { } workload)
                autoscaler.Root.Skip(
                    $"has no effect: there is no {name} {(set.IsIncremental ? "yet" : "in these files")}");
            else if (workload.Source.Kind is "Pod" or "DaemonSet" || workload.IsJob)
                autoscaler.Root.Skip($"has no effect: {name} has no replicas to scale");
            else if (workload.Spec["replicas"].Number == 0)
                autoscaler.Root.Skip($"has no effect while {name} has 0 replicas");
            else if (workload.Source.Annotations[AutoscaleOptions.Policy.Label].Exists)
                autoscaler.Root.Skip($"has no effect: {name} has the annotation {AutoscaleOptions.Policy.Label}");
            else if (workload.Autoscaler is { } other)
                target.Error($"{Kind} {other} already scales {name}: put all metrics into one");
            else
                Translate(autoscaler, workload);
        }
    }

    private static bool Targets(KubernetesObject autoscaler, Workload workload)
    {
        var target = autoscaler.Spec["scaleTargetRef"];
        return target["kind"].Text == workload.Source.Kind && target["name"].Text == workload.Source.Name;
    }

    private static void Translate(KubernetesObject autoscaler, Workload workload)
    {
        var spec = autoscaler.Spec;
        var min = spec["minReplicas"].Number ?? 1;
        if (min == 0 && !workload.Options.Labels.ContainsKey(GatewayOptions.Domains.Label)
            && !workload.Source.Annotations[GatewayOptions.Domains.Label].Exists)
        {
            spec["minReplicas"].Warn("1 is used: only a request to an Ingress can start a workload without pods");
            min = 1;
        }
        var (metrics, percent) = (spec["metrics"].Items, spec["targetCPUUtilizationPercentage"].Number);
        List<string> targets = percent is not null || metrics.Length == 0
            ? [$"cpu={percent ?? DefaultCpuPercent}%"]
            : [];
        targets.AddRange(metrics.Select(metric => TargetOf(metric, workload)).OfType<string>());
        if (targets.Count == 0)
        {
            autoscaler.Root.Skip("has no usable metric, so the workload only runs at least minReplicas");
            return;
        }
        string[] settings =
        [
            $"min={min}", $"max={spec["maxReplicas"].Number}", .. targets,
            .. Behavior("up", spec["behavior"]["scaleUp"]), .. Behavior("down", spec["behavior"]["scaleDown"]),
        ];
        workload.Options.Set(AutoscaleOptions.Policy, string.Join(',', settings), spec);
        workload.Autoscaler = autoscaler.Name;
    }

    /// <returns>null for a metric that cannot be used, which is reported</returns>
    private static string? TargetOf(Field metric, Workload workload)
    {
        if (metric["type"].Text is not ("Resource" or "External"))
            return null;
        var source = metric["type"].Text == "Resource" ? "resource" : "external";
        if (metric[source] is { Exists: true } field)
            return source == "resource" ? OfResource(field, workload) : AddExternal(field, workload);
        metric.Error($"the field {source} is required");
        return null;
    }

    private static string? OfResource(Field resource, Workload workload)
    {
        var name = resource["name"].Text!;
        var utilization = Either(resource["target"]["averageUtilization"], resource["targetAverageUtilization"]);
        if (utilization.Number is { } percent)
        {
            if (name == "cpu" || workload.Service.TaskTemplate!.Resources?.Reservations?.MemoryBytes > 0)
                return $"{name}={percent}%";
            resource.Skip("has no effect: a percentage of memory needs resources.requests.memory");
            return null;
        }
        var value = Either(resource["target"]["averageValue"], resource["targetAverageValue"]);
        if (!value.Exists)
            resource.Error("target needs averageUtilization or averageValue");
        var text = name == "cpu" ? DecimalOf(value) : Quantity.Of(value)?.ToString(CultureInfo.InvariantCulture);
        return text is null ? null : $"{name}={text}";
    }

    /// <summary>Sets the workload's query and returns its target. The query is a PromQL sum, because Kubernetes adds up
    /// the series that the selector matches.</summary>
    private static string? AddExternal(Field external, Workload workload)
    {
        var name = Either(external["metric"]["name"], external["metricName"]).Text ?? "";
        var terms = LabelSelector.Of(Either(external["metric"]["selector"], external["metricSelector"])).Requirements;
        var average = Either(external["target"]["averageValue"], external["targetAverageValue"]);
        var value = Either(average, Either(external["target"]["value"], external["targetValue"]));
        if (!value.Exists)
            external.Error("target needs averageValue or value");
        else if (workload.Options.Labels.ContainsKey(AutoscaleOptions.Query.Label))
            external.Skip("has no effect: only the first External metric is used");
        else if (!IsIdentifier(name.Replace(':', '_')) || !terms.All(term => IsIdentifier(term.Key)))
            external.Skip("has no effect: the metric and its labels need names that are valid in Prometheus");
        else if (DecimalOf(value) is { } target)
        {
            var matchers = terms.Length == 0 ? "" : $"{{{string.Join(',', terms.Select(PromQlMatcher))}}}";
            workload.Options.Set(AutoscaleOptions.Query, $"sum({name}{matchers})", external);
            return $"{(average.Exists ? "query" : "query-value")}={target}";
        }
        return null;
    }

    private static string PromQlMatcher(LabelRequirement term) => term.Key + term switch
    {
        { Operator: "In", Values: [var only] } => $"={OptionSet.JsonString(only)}",
        { Operator: "In" or "NotIn" } => (term.Operator == "In" ? "=~" : "!~")
            + OptionSet.JsonString(string.Join('|', term.Values.Select(value => $@"\Q{value}\E"))),
        { Operator: "Exists" } => "!=\"\"",
        _ => "=\"\"",
    };

    private static bool IsIdentifier(string name) =>
        name is [not (>= '0' and <= '9'), ..] && name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_');

    private static IEnumerable<string> Behavior(string direction, Field rules)
    {
        if (rules["stabilizationWindowSeconds"].Number is { } seconds)
            yield return $"{direction}-window={seconds}s";
        foreach (var rate in rules["policies"].Items)
            yield return $"{direction}-rate={rate["value"].Number}{(rate["type"].Text == "Percent" ? "%" : "")}"
                + $"/{rate["periodSeconds"].Number}s";
        if (rules["selectPolicy"].Text is { } select)
            yield return $"{direction}-select={select.ToLowerInvariant()}";
        if (DecimalOf(rules["tolerance"], factor: 100) is { } tolerance)
            yield return $"{direction}-tolerance={tolerance}%";
    }

    /// <summary>Most fields have different names in autoscaling/v2 and in v2beta1.</summary>
    private static Field Either(Field first, Field second) => first.Exists ? first : second;

    /// <returns>null if the quantity is absent or invalid</returns>
    private static string? DecimalOf(Field quantity, int factor = 1) =>
        (Quantity.Of(quantity, 1_000_000) / 1_000_000m * factor)?.ToString("0.######", CultureInfo.InvariantCulture);
}
