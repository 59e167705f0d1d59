using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

/// <summary>Handlers read <c>ManagerContext.State</c>, which hides other namespaces. Each exception is listed here.</summary>
[Category("Slow")]
public sealed class NamespaceScopeTests
{
    /// <summary>Folders without namespaced objects in their responses, or whose routes need a cluster-wide role.</summary>
    private static readonly string[] ClusterLevel =
    [
        "Access/", "Audit/", "Recovery/", "Containers/", "Engines/", "Http/", "Info/", "Metrics/", "Nodes/", "Oidc/",
        "Quotas/", "Queues/", "Clustering/", "WebUi/", "ApiContext.cs", "ManagerContext.cs", "Upgrades/ClusterFormat.cs",
        "Common/Proposals.cs",
    ];

    private static readonly Dictionary<string, string> Reviewed = new()
    {
        ["Certificates/DnsDomainWrites.cs"] = "resolves the secrets of settings that need a cluster-wide role",
        ["Common/LeaderVerdicts.cs"] = "reads only the index of the state",
        ["Deployments/DeploymentWrite.cs"] = "only compares the dry run's state before and after a write",
        ["Deployments/DryRunCluster.cs"] = "copies the state for handlers, which scope it",
        ["Deployments/Planning/StackChanges.cs"] = "reads the row of a namespace in which the caller has a role",
        ["Deployments/Planning/StackStateEndpoints.cs"] = "scopes each namespace, after checking the caller's permissions in it",
        ["Doctor/DoctorEndpoints.cs"] = "needs a permission that only cluster-wide roles have",
        ["Doctor/ProblemView.cs"] = "filters each problem by its namespace",
        ["DryRuns/DryRunRequests.cs"] = "copies the state, which the handler then scopes as usual",
        ["Events/EventEndpoints.cs"] = "reads only how far the state's events reach back",
        ["Events/EventStream.cs"] = "filters each event by its namespace attribute",
        ["Webhooks/EventWebhookEndpoints.cs"] = "a test message finds its sink plugin; webhooks and plugins belong to no namespace",
        ["Events/WatchEndpoint.cs"] = "scopes each snapshot and filters the changed keys",
        ["Gateway/BypassAdmission.cs"] = "compares only the routes of services in one namespace",
        ["Gateway/PendingNodesEndpoint.cs"] = "checks whether any namespace has an access rule, and names only nodes",
        ["Images/BuiltImages.cs"] = "checks whether other namespaces use a tag, and names none",
        ["Images/DeclaredVolumes.cs"] = "reads only nodes",
        ["Images/ImageTag.cs"] = "checks whether any namespace built a shared tag, and names none",
        ["Images/ClusterImageEndpoints.cs"] = "lists all images only for a cluster-wide caller",
        ["Logs/ArchivedCommands.cs"] = "reads only the events of tasks that a scoped log has, and returns none",
        ["Logs/ServiceLog.cs"] = "follows the services of a scoped lookup",
        ["Networks/NetworkWrites.cs"] = "checks whether other namespaces use a network, and names none",
        ["Services/DefaultsAdmission.cs"] = "finds claims on the hosts' paths, and names no service of another namespace",
        ["Volumes/MultiWriterWarnings.cs"] = "finds writers of the hosts' paths, and names none of another namespace",
        ["Volumes/SecondWriters.cs"] = "finds claims on the hosts' paths, and names none of another namespace",
        ["Services/ServiceWrites.cs"] = "plans against all tasks, and reports the caller's service",
        ["Tasks/TaskEndpoints.cs"] = "lists a node's tasks of all namespaces only for a cluster-wide caller",
        ["Volumes/VolumeEndpoints.cs"] = "lists a drain's moves of all namespaces only for callers who may drain",
        ["Webhooks/WebhookAuthenticator.cs"] = "finds the webhook that determines the namespace",
    };

    [Test]
    public void Only_reviewed_handlers_read_the_state_of_all_namespaces()
    {
        const string api = "Orchestrator/Manager/Api/";
        var unscoped = new Regex(
            @"(?<!Control)\.Store\b|\.AllNamespaces\b|StateStore\.After\b|\b(context|api)\.Manager\b(?! is null)");
        var users = SourceTree.Product.Where(file => file.IsIn("Manager/Api") && unscoped.IsMatch(file.Text))
            .Select(file => file.Path[api.Length..])
            .Where(path => !ClusterLevel.Any(allowed => path.StartsWith(allowed, StringComparison.Ordinal)));
        Assert.That(users, Is.EquivalentTo(Reviewed.Keys));
    }
}
