using Orchestrator.Core.Model;
using Orchestrator.Core.Primitives.Templates;

namespace Orchestrator.Core.Templating;

/// <summary>
/// The templates of docker's services: the part of Go's text/template that makes sense there. Fields, <c>index</c>,
/// <c>join</c>, conditions, pipes, parentheses, comments and trim markers; no loops and variables.
/// </summary>
public static class TemplateExpander
{
    /// <summary>
    /// What is wrong with the template; null when it can be filled in (given that the labels it names exist).
    /// </summary>
    /// <param name="isFile">of a secret or config</param>
    public static string? Validate(string text, bool isFile = false)
    {
        try
        {
            Parse(text, isFile);
            return null;
        }
        catch (TemplateException e)
        {
            return e.Message;
        }
    }

    /// <summary>What is wrong with the first bad template of the spec, and where; null when all are good.</summary>
    public static string? Validate(ContainerSpec spec)
    {
        if (!ContainerTemplates.MayHaveAny(spec))
            return null;
        try
        {
            ContainerTemplates.Map(spec, text =>
            {
                Parse(text);
                return text;
            });
            return null;
        }
        catch (TemplateException e)
        {
            return e.Message;
        }
    }

    /// <exception cref="TemplateException">the template is wrong, or names a label that the service lacks</exception>
    public static string Expand(string text, TemplateContext context) => Fill(text, context, isFile: false);

    /// <summary>
    /// Fills in a secret or config. There, templates may also ask for <c>env "NAME"</c>, and for other files of the
    /// task by their targets: <c>secret "target"</c>, <c>config "target"</c>.
    /// </summary>
    /// <exception cref="TemplateException">the template is wrong, or names what the service lacks</exception>
    public static string ExpandFile(string text, TemplateContext context) => Fill(text, context, isFile: true);

    private static string Fill(string text, TemplateContext context, bool isFile) => ContainerTemplates.HasAction(text)
        ? new TemplateEvaluator<object>(new TaskTemplateData(context)).Render(Parse(text, isFile))
        : text;

    /// <summary>
    /// Fills in the values of the environment, the hostname, and of each mount source, target, volume labels and
    /// values of driver options. Nothing else holds templates.
    /// </summary>
    /// <exception cref="TemplateException">as <see cref="Expand(string, TemplateContext)"/>; says which
    /// setting</exception>
    public static ContainerSpec Expand(ContainerSpec spec, TemplateContext context) =>
        ContainerTemplates.Map(spec, text => Expand(text, context));

    /// <summary>
    /// It has conditions, which agents without <see cref="AgentAbilities.Conditions"/> take for a mistake.
    /// </summary>
    public static bool HasConditions(ContainerSpec spec) =>
        ContainerTemplates.MayHaveAny(spec) && Any(spec, HasConditions);

    /// <summary>It uses a field that requires <see cref="AgentAbilities.Pods"/> and their log format.</summary>
    public static bool HasPodFields(ContainerSpec spec) =>
        ContainerTemplates.MayHaveAny(spec) && Any(spec, HasPodFields);

    private static bool Any(ContainerSpec spec, Func<string, bool> matches)
    {
        var found = false;
        ContainerTemplates.Map(spec, text =>
        {
            found = found || (ContainerTemplates.HasAction(text) && matches(text));
            return text;
        });
        return found;
    }

    /// <inheritdoc cref="HasPodFields(ContainerSpec)"/>
    public static bool HasPodFields(string text)
    {
        var found = false;
        try
        {
            TemplateParser.Parse(text, isPortable: true, node => found |= TaskTemplateData.IsPodField(node));
            return found;
        }
        catch (TemplateException)
        {
            return false; // every node rejects the task
        }
    }

    private static bool HasConditions(string text)
    {
        try
        {
            return TemplateLexer.Split(text, isPortable: true).OfType<TemplateAction>()
                .SelectMany(action => action.Tokens)
                .Any(token => token.Kind == TemplateTokenKind.Name && token.Text is not ("index" or "join"));
        }
        catch (TemplateException)
        {
            return false; // wherever its task runs, it says what is wrong
        }
    }

    private static ImmutableArray<TemplateNode> Parse(string text, bool isFile = false) =>
        TemplateParser.Parse(text, isPortable: true, node => TaskTemplateData.Check(node, isFile));
}
