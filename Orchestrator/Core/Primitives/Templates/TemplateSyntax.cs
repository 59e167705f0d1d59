namespace Orchestrator.Core.Primitives.Templates;

/// <summary>The subsets of Go's text/template that <see cref="TemplateParser"/> reads.</summary>
public enum TemplateSyntax
{
    /// <summary>For service specs: fields, strings, calls, pipes, parentheses and <c>if</c>.</summary>
    Portable,

    /// <summary>For secrets and configs. Adds integers, booleans, variables, <c>range</c> and <c>with</c>.</summary>
    File,

    /// <summary>For the CLI's <c>--format</c>: like <see cref="File"/>, with fractions, and less strict.</summary>
    Format,
}
