using System.Buffers.Text;
using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Client.Kubernetes.Schema;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Kubernetes.Translation;

/// <summary>Warns about calls that work only in Kubernetes: to another namespace, and to its API.</summary>
internal static partial class UnreachablePeers
{
    private const string Remedy = "each namespace has its own network. Deploy both into one namespace, or use an "
        + "Ingress or a published port";

    public static void WarnAboutNamespaces(IReadOnlyList<KubernetesObject> objects)
    {
        var withPods = objects.Where(obj => AppliedLabels.WorkloadKinds.Contains(obj.Kind))
            .Select(obj => obj.Namespace).ToHashSet(StringComparer.Ordinal);
        foreach (var obj in objects)
        {
            if (obj.Kind == "Service" && withPods.Any(ns => ns != obj.Namespace))
                obj.Root.Warn($"is reachable only from pods of its own namespace: {Remedy}");
            foreach (var (key, field) in obj.Root.Entries.Where(entry => entry.Key is "spec" or "data" or "stringData"))
                Scan(field, obj.Namespace, isEncoded: obj.Kind == KeyFiles.Secret && key == "data");
        }
    }

    /// <summary>Most charts have a service account, but only those that call the API grant it permissions.</summary>
    public static void WarnAboutApiClients(IEnumerable<Workload> workloads, ImmutableArray<Manifest> manifests)
    {
        // ClusterRoles and ClusterRoleBindings are grouped with their namespaced counterparts.
        var byKind = manifests.Where(obj => obj.Kind.Contains("Role", StringComparison.Ordinal)).ToLookup(
            obj => obj.Kind.Replace("Cluster", "", StringComparison.Ordinal), obj => Field.Of(obj, new()));
        var emptyRoles = Roles(rules => rules.Items.Length == 0);
        var secretCreators = Roles(rules => rules.Items.Any(AllowsCreatingSecrets));
        var rolesByAccount = RolesByAccount(byKind["RoleBinding"]);
        foreach (var workload in workloads)
        {
            var roles = rolesByAccount[workload.Pod["serviceAccountName"].Text ?? "default"];
            if (roles.All(emptyRoles.Contains) || workload.Pod["automountServiceAccountToken"].Flag == false)
                continue;
            workload.Source.Root.Warn(roles.Any(secretCreators.Contains)
                ? "probably creates Secrets through the Kubernetes API, as its role allows. All calls to that API "
                    + "fail: turn off the features that need them, such as generated certificates, and create these "
                    + "Secrets yourself"
                : "probably calls the Kubernetes API, because its service account has a role. Such calls fail: turn "
                    + "off the features that need them, such as discovery and reloading sidecars");
        }

        HashSet<(string? Kind, string? Name)> Roles(Func<Field, bool> hasRules) =>
        [
            .. byKind["Role"].Where(role => hasRules(role["rules"]))
                .Select(role => (role["kind"].Text, role["metadata"]["name"].Text)),
        ];
    }

    private static ILookup<string, (string? Kind, string? Name)> RolesByAccount(IEnumerable<Field> bindings) => (
        from binding in bindings
        from subject in binding["subjects"].Items
        where subject["kind"].Text == "ServiceAccount"
        select (Account: subject["name"].Text, Role: binding["roleRef"]))
        .ToLookup(grant => grant.Account, grant => (grant.Role["kind"].Text, grant.Role["name"].Text));

    private static bool AllowsCreatingSecrets(Field rule) =>
        rule["resources"].Texts.Contains("secrets") && rule["verbs"].Texts.Any(verb => verb is "create" or "*");

    private static void Scan(Field field, string ns, bool isEncoded)
    {
        foreach (var child in field.Items.Concat(field.Entries.Select(entry => entry.Field)))
            Scan(child, ns, isEncoded);
        var text = field.Text ?? "";
        if (isEncoded && Base64.IsValid(text))
            text = Encoding.UTF8.GetString(Convert.FromBase64String(text));
        if (!text.Contains(".svc", StringComparison.Ordinal))
            return;
        var lines = text.Split('\n').Where(line => !line.TrimStart().StartsWith('#'));
        foreach (var host in lines.SelectMany(line => ServiceHost().Matches(line)))
        {
            var other = host.Groups["ns"].Value;
            if (host.Value == "kubernetes.default.svc")
                field.Warn($"calls to {host.Value} fail: there is no Kubernetes API");
            else if (other != ns && host.Value != $"{ClusterDomain.DnsServer}.svc")
                field.Warn($"{host.Value} is in namespace {other}, and does not resolve in {ns}: {Remedy}");
        }
    }

    [GeneratedRegex(@"(?<![\w-])[a-z0-9-]{1,63}\.(?<ns>[a-z0-9-]{1,63})\.svc(?=\.cluster\.local|[^\w.-]|$)")]
    private static partial Regex ServiceHost();
}
