using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orchestrator.Tests.Unit.Rules;

[Category("Slow")]
public sealed class SharedMechanismTests
{
    [Test]
    public void Loops_watch_the_store_through_WatchLoop()
    {
        var watchers = SourceTree.Product
            .Where(file => file.Path.EndsWith("Loop.cs", StringComparison.Ordinal))
            .Where(file => file.Root.ToString().Contains("store.WatchAsync(", StringComparison.OrdinalIgnoreCase));
        Assert.That(watchers.Select(file => Path.GetFileName(file.Path)), Is.EqualTo(new[] { "WatchLoop.cs" }));
    }

    [Test]
    public void Only_CertificateSigning_signs_certificates()
    {
        var signers = SourceTree.Product.Where(file => file.Nodes.OfType<IdentifierNameSyntax>()
            .Any(name => name.Identifier.Text is "CreateSelfSigned" or "X509SignatureGenerator"));
        Assert.That(signers.Select(file => Path.GetFileName(file.Path)), Is.EqualTo(new[] { "CertificateSigning.cs" }));
    }
}
