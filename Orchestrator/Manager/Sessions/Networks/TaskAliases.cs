using Orchestrator.Control.Safety;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The DNS names that an engine would register for a task's container. Pure.</summary>
internal static class TaskAliases
{
    /// <summary>The short container id is also the default host name.</summary>
    private const int ShortId = 12;

    public static ImmutableArray<string> Of(ServiceTask task, ServiceSpec spec, Node node)
    {
        ImmutableArray<string> names = task.Status.Container?.ContainerId is { Length: >= ShortId } id
            ? [id[..ShortId]]
            : [];
        return Hostname(task, spec, node) is { Length: > 0 } hostname ? names.Add(hostname) : names;
    }

    /// <summary>A Compose file's fixed <c>hostname</c> is one more name of the service, and clients such as nginx
    /// resolve it only once. Members of a cluster identify each other by their own addresses instead.</summary>
    /// <returns>empty if the host name must lead to the tasks themselves</returns>
    public static string SharedHostnameOf(StateSnapshot state, Service service)
    {
        var (spec, name) = (service.Spec, service.Spec.Template.Container.Hostname);
        var isShared = name.Length > 0 && !name.Contains('{') && spec.HasSafeDefaults
            && spec.Labels.ContainsKey(StackLabels.Namespace) && !spec.Labels.ContainsKey(WorkloadLabels.Origin)
            && !ServiceOptions.PublishNotReady.Of(spec) && ServiceGroups.OthersOf(state, service).IsEmpty;
        return isShared ? name : "";
    }

    private static string Hostname(ServiceTask task, ServiceSpec spec, Node node)
    {
        if (task.Status.Container is { HasStableHostname: true })
            return StableHostnames.Of(spec, task);
        var template = spec.Template.Container.Hostname;
        if (template.Length == 0 && !spec.Template.PodContainers().IsEmpty)
            return task.Id.Value; // the default host name of a pod
        if (!template.Contains('{'))
            return template;
        try
        {
            return TemplateExpander.Expand(template, TemplateContext.Of(task, spec, node));
        }
        catch (TemplateException)
        {
            return ""; // the agent rejects the task with this error
        }
    }
}
