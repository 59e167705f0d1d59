using System.Text;
using Orchestrator.Core.Templating;

namespace Orchestrator.Control.Store;

/// <summary>Finds templated secrets and configs that older agents cannot expand: those with pod fields, such as
/// <c>.Task.Ordinal</c>, and those with the extended syntax.</summary>
public static class TemplatedFiles
{
    public const string ExtendedFeature = "templates with variables, range, with or Go's functions";

    public static bool HasPodFields(SecretOrConfig? file) => Has(file, TemplateExpander.HasPodFields);

    public static bool IsExtended(SecretOrConfig? file) => Has(file, TemplateExpander.IsExtendedFile);

    public static bool UsesPodFields(StateSnapshot state, TaskTemplate template) => Uses(state, template, HasPodFields);

    public static bool UsesExtended(StateSnapshot state, TaskTemplate template) => Uses(state, template, IsExtended);

    private static bool Has(SecretOrConfig? file, Func<string, bool> feature) =>
        file is { IsTemplate: true } && feature(Encoding.UTF8.GetString(file.Data.Span));

    private static bool Uses(StateSnapshot state, TaskTemplate template, Func<SecretOrConfig?, bool> matches) =>
        template.UsesFiles()
        && template.AllSecrets().Select(SecretOrConfig? (use) => state.Secrets.GetValueOrDefault(use.Id.Value))
            .Concat(template.AllConfigs().Select(use => state.Configs.GetValueOrDefault(use.Id.Value)))
            .Any(matches);
}
