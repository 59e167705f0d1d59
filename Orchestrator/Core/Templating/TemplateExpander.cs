using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Core.Templating;

/// <summary>
/// Expands Docker's templates, a subset of Go's text/template. Specs have <see cref="TemplateSyntax.Portable"/>, and
/// secrets and configs also <see cref="TemplateSyntax.File"/>.
/// </summary>
public static class TemplateExpander
{
    /// <summary>Returns an error message, or null if valid. Does not check that referenced labels exist.</summary>
    /// <param name="isFile">the text is the content of a secret or config</param>
    public static string? Validate(string text, bool isFile = false) => ErrorOf(() => Parse(text, isFile));

    /// <summary>Returns the error for the spec's first invalid template, or null if all are valid.</summary>
    public static string? Validate(ContainerSpec spec) =>
        ContainerTemplates.MayHaveAny(spec) ? ErrorOf(() => ForEach(spec, text => Parse(text))) : null;

    /// <exception cref="TemplateException">the template is invalid, or refers to a missing label</exception>
    public static string Expand(string text, TemplateContext context) => Render(text, context, isFile: false);

    /// <summary>
    /// Expands a secret or config. These templates may also use <c>env "NAME"</c>, and read other files of the
    /// task by their targets: <c>secret "target"</c>, <c>config "target"</c>.
    /// </summary>
    /// <exception cref="TemplateException">the template is invalid, or refers to a missing value</exception>
    public static string ExpandFile(string text, TemplateContext context) => Render(text, context, isFile: true);

    private static string Render(string text, TemplateContext context, bool isFile) =>
        ContainerTemplates.HasAction(text)
            ? new TemplateEvaluator<object>(new TaskTemplateData(context)).Render(Parse(text, isFile))
            : text;

    /// <summary>Expands only environment values, the hostname, and each mount's source, target, volume labels and
    /// driver option values.</summary>
    /// <exception cref="TemplateException">the message names the setting that failed</exception>
    public static ContainerSpec Expand(ContainerSpec spec, TemplateContext context) =>
        ContainerTemplates.Map(spec, text => Expand(text, context));

    private static void ForEach(ContainerSpec spec, Action<string> visit) => ContainerTemplates.Map(spec, text =>
    {
        visit(text);
        return text;
    });

    private static string? ErrorOf(Action parse)
    {
        try
        {
            parse();
            return null;
        }
        catch (TemplateException e)
        {
            return e.Message;
        }
    }

    private static bool IsPortableFile(string text) => ErrorOf(() => ParsePortable(text, isFile: true)) is null;

    private static ImmutableArray<TemplateNode> Parse(string text, bool isFile = false)
    {
        if (!isFile || IsPortableFile(text))
            return ParsePortable(text, isFile);
        var nodes = TemplateParser.Parse(text, TemplateSyntax.File, TaskTemplateData.CheckExtended);
        foreach (var printed in nodes.OfType<FieldNode>().Where(field => field.Target is null))
            TaskTemplateData.Check(printed, isFile); // a group such as .Service has no text
        return nodes;
    }

    private static ImmutableArray<TemplateNode> ParsePortable(string text, bool isFile) =>
        TemplateParser.Parse(text, TemplateSyntax.Portable, node => TaskTemplateData.Check(node, isFile));
}
