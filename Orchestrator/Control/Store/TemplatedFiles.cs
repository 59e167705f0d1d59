using System.Text;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Store;

/// <summary>Finds secrets and configs whose templates need an agent with pod support, as for .Task.Ordinal.</summary>
public static class TemplatedFiles
{
    public static bool HasPodFields(TaskFile? file) =>
        file is { IsTemplate: true } && TemplateExpander.HasPodFields(Encoding.UTF8.GetString(file.Data.Span));

    public static bool UsesPodFields(StateSnapshot state, TaskTemplate template) => template.UsesFiles()
        && template.AllSecrets().Select(TaskFile? (use) => state.Secrets.GetValueOrDefault(use.Id.Value))
            .Concat(template.AllConfigs().Select(use => state.Configs.GetValueOrDefault(use.Id.Value)))
            .Any(HasPodFields);
}
