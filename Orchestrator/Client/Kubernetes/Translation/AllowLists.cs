using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Translates NetworkPolicies into allow-lists, which may allow less than a policy, but never more.</summary>
internal static class AllowLists
{
    private const string Anyone = CallerName.Anyone;
    private const int MaxRange = 64;

    public static void Apply(ObjectSet set)
    {
        var policies = new OrderedDictionary<Workload, List<KubernetesObject>>();
        foreach (var policy in set.All("NetworkPolicy"))
        {
            var (spec, types) = (policy.Spec, policy.Spec["policyTypes"].Texts);
            // As in Kubernetes, a policy without policyTypes restricts ingress, and egress only if it has such rules.
            CheckEgress(spec["egress"], types.Length == 0 ? spec["egress"].Items.Length > 0 : types.Contains("Egress"));
            var selected = set.Select(LabelSelector.Of(spec["podSelector"]));
            if (types.Length > 0 && !types.Contains("Ingress"))
                continue;
            if (selected.Any(workload => workload.UsesHostNetwork))
                spec["podSelector"].Error("selects pods on the host network, whose traffic cannot be filtered");
            if (selected.Length == 0 && set.IsIncremental)
                policy.Root.Skip("selects no workload yet");
            else if (selected.Length == 0)
                set.ReportUnresolved(spec["podSelector"], "selects no workload");
            else if (!set.IsIncremental && LabelSelector.Of(spec["podSelector"]).Requirements is [])
                spec["podSelector"].Warn("selects only the workloads of this stack, not those of other stacks");
            foreach (var workload in selected)
                if (!policies.TryAdd(workload, [policy]))
                    policies[workload].Add(policy);
        }
        foreach (var (workload, applying) in policies)
            Restrict(workload, applying, set);
    }

    private static void CheckEgress(Field rules, bool isRestricted)
    {
        var allowsAll = (Field rule) => rule["to"].Items.Length + rule["ports"].Items.Length == 0;
        if (isRestricted && !rules.Items.Any(allowsAll))
            rules.Error("outbound connections cannot be restricted: remove Egress from the policy");
    }

    private static void Restrict(Workload workload, List<KubernetesObject> policies, ObjectSet set)
    {
        var allowed = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var rule in policies.SelectMany(policy => policy.Spec["ingress"].Items))
        {
            var (peers, ports) = (rule["from"].Items, rule["ports"].Items);
            string[] callers = peers.Length == 0 ? [Anyone] : [.. peers.SelectMany(peer => Callers(peer, set))];
            string[] suffixes = ports.Length == 0 ? [""] : [.. ports.SelectMany(port => PortSuffixes(port, workload))];
            allowed.UnionWith(callers.SelectMany(caller => suffixes.Select(suffix => caller + suffix)));
        }
        if (allowed.Contains(Anyone))
            return;
        var source = policies[0].Spec;
        foreach (var port in workload.Ports.Where(port => !allowed.Contains($"{Anyone}:{port.TargetPort}")))
            source.Error($"port {port.TargetPort} of {workload.Source.Name} is published, and a published port accepts "
                + "every client: allow it from everywhere, or do not publish it");
        if (workload.Options.Labels.ContainsKey(GatewayOptions.Domains.Label))
            source.Warn($"requests through the Ingress of {workload.Source.Name} are always allowed");
        workload.Options.Set(
            NetworkPolicyOptions.AllowFrom, allowed.Count > 0 ? string.Join(',', allowed) : CallerName.None, source);
    }

    private static string[] Callers(Field peer, ObjectSet set)
    {
        if (peer["ipBlock"] is { Exists: true } block)
        {
            // The operator & reads both fields, so that neither is reported as unused.
            if (block["except"].Items.Length == 0 & block["cidr"].Text is "0.0.0.0/0" or "::/0")
                return [Anyone];
            block.Warn("allows nobody: callers are identified by their service, not by their address");
            return [];
        }
        var pods = LabelSelector.Of(peer["podSelector"]);
        if (peer["namespaceSelector"].Exists)
        {
            var nsLabels = set.Find("Namespace", set.Namespace)?.Labels
                ?? ImmutableSortedDictionary<string, string>.Empty;
            var labels = nsLabels.SetItem("kubernetes.io/metadata.name", set.Namespace);
            if (!LabelSelector.Of(peer["namespaceSelector"]).Matches(labels))
            {
                peer["namespaceSelector"].Warn("allows nobody: other namespaces have their own networks");
                return [];
            }
        }
        var callers = set.Select(pods);
        if (callers.Length == 0)
            peer.Warn("allows nobody: it selects no workload in these files");
        return [.. callers.Select(caller => caller.ServiceName)];
    }

    private static string[] PortSuffixes(Field rule, Workload workload)
    {
        var (port, end, protocol) = (rule["port"], rule["endPort"], PortNumbers.Protocol(rule));
        if (port.Text is null)
        {
            rule.Error($"all {protocol} ports cannot be allowed without the other protocols: name the ports");
            return [];
        }
        // Kubernetes skips a name that the selected pod lacks.
        if (workload.FindPort(port.Text) is not { } found)
            return [];
        var first = (int)PortNumbers.Checked(found, port);
        var count = (end.Exists ? (int)PortNumbers.Of(end) : first) - first + 1;
        if (count is >= 1 and <= MaxRange)
            return [.. Enumerable.Range(first, count).Select(number => $":{number}")];
        end.Error($"a range has 1 to {MaxRange} ports");
        return [];
    }
}
