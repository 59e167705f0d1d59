using System.Text;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Security;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Probes;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.NodeAgent.Secrets;

/// <summary>Applies <see cref="OutputRedaction"/> to the line of output that a task's status quotes.</summary>
internal static class QuotedOutput
{
    /// <param name="task">with all containers of its pod, because they can pass secrets through a volume</param>
    /// <param name="line">from <see cref="OutputTail"/></param>
    /// <returns>empty if the secrets are unavailable, as after a restart of the daemon</returns>
    public static async Task<string> RedactAsync(AgentContext agent, Assignment task, string line, CancellationToken ct)
    {
        if (line.Length == 0)
            return line;
        var secrets = new List<string>();
        var views = task.Template.PodContainers().Select(container => task.ViewOf(container)).Prepend(task);
        try
        {
            foreach (var view in views.Where(view => view.Template.Container.UsesFiles))
            {
                var context = await ProbedCommand.ContextAsync(agent, view, ct);
                var container = TemplateExpander.Expand(view.Template.Container, context);
                secrets.AddRange(agent.Files.ValuesToRedact(container, context));
            }
        }
        catch (Exception e) when (e is RuntimeException or TemplateException)
        {
            return "";
        }
        return OutputRedaction.Redact(
            line, secrets, mayBeTruncated: Encoding.UTF8.GetByteCount(line) >= OutputTail.MaxBytes / 2);
    }
}
