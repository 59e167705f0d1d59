using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Tests.Unit.Stacks;

public sealed class VariableBraceTests
{
    [TestCase("${SET:-{}}", "value"), TestCase("${UNSET:-{}}", "{}"), TestCase("${UNSET:-{\"a\":{${SET}}}}!", "{\"a\":{value}}!")]
    [TestCase("${UNSET:-{}", "{"), TestCase("{${SET:-x}}", "{value}")]
    public void Braces_in_a_default_are_balanced(string text, string expected) =>
        Assert.That(VariableText.Expand(text, name => name == "SET" ? "value" : null, _ => { }), Is.EqualTo(expected));
}
