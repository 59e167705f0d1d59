using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Unit.Rules;

[Category("Slow")]
public sealed class SystemCallTests
{
    [Test]
    public void Only_LibC_imports_native_functions() => Assert.That(
        FilesWith(@"\b(Library|Dll)Import(Attribute)?\("), Is.Not.Empty.And.All.Match(@"/Linux/(LibC|Posix)\."));

    [Test]
    public void Only_ChildProcess_starts_a_Process() => Assert.That(
        FilesWith(@"\bProcess\.Start\b|\bnew Process\b"), Is.Not.Empty.And.All.EndsWith("/ChildProcess.cs"));

    private static string[] FilesWith(string pattern) =>
        [.. SourceTree.Product.Where(file => Regex.IsMatch(file.Text, pattern)).Select(file => file.Path)];
}
