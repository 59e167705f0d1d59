using System.Text;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Store;

/// <summary>Finds templated secrets and configs that use pod fields, such as <c>.Task.Ordinal</c>. Only an agent with
/// pod support can expand those fields.</summary>
public static class TemplatedFiles
{
    public static bool HasPodFields(SecretOrConfig? file) =>
        file is { IsTemplate: true } && TemplateExpander.HasPodFields(Encoding.UTF8.GetString(file.Data.Span));

    public static bool UsesPodFields(StateSnapshot state, TaskTemplate template) => template.UsesFiles()
        && template.AllSecrets().Select(SecretOrConfig? (use) => state.Secrets.GetValueOrDefault(use.Id.Value))
            .Concat(template.AllConfigs().Select(use => state.Configs.GetValueOrDefault(use.Id.Value)))
            .Any(HasPodFields);
}
