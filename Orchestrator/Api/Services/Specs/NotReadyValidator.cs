using Orchestrator.Api.Common;
using Orchestrator.Model;
using Orchestrator.Model.Words;
using Orchestrator.Store;

namespace Orchestrator.Api.Services.Specs;

/// <summary>Refuses to turn on <see cref="NotReadyTasks"/> while the DNS server of any node would ignore it.</summary>
internal static class NotReadyValidator
{
    private const string What = $"services with the label {LabelNames.PublishNotReady}";

    public static void Check(ManagerContext manager, ServiceSpec spec)
    {
        var state = manager.Store.Current;
        if (!NotReadyTasks.ArePublished(spec)
            || (state.ServiceNamed(spec.Name) is { } stored && NotReadyTasks.ArePublished(stored.Spec)))
            return;
        ClusterLevel.Require(manager, Formats.Volumes, What);
        var older = state.Nodes.Values.FirstOrDefault(node => node is { IsDown: false, Description.Networking: { } }
            && !node.Description.Abilities.HasFlag(AgentAbilities.PublishNotReady));
        if (older is not null)
            throw ApiException.Unavailable(
                $"{What} are not available yet: node {older.Description.Hostname} runs an older version of swarmnet; "
                + "upgrade it");
    }
}
