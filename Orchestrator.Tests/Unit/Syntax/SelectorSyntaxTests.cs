using Orchestrator.Client.Syntax;

namespace Orchestrator.Tests.Unit.Syntax;

public sealed class SelectorSyntaxTests
{
    private static readonly Dictionary<string, string> Labels = new() { ["app"] = "web", ["example.com/tier"] = "2", ["empty"] = "" };

    [TestCase("", true)]
    [TestCase("app=web", true)]
    [TestCase(" app == web , example.com/tier ", true)]
    [TestCase("app=web,env", false)]
    [TestCase("app!=web", false)]
    [TestCase("env!=prod", true)]
    [TestCase("app in (db, web),!env", true)]
    [TestCase("app notin (db,web)", false)]
    [TestCase("env notin (prod)", true)]
    [TestCase("env in ()", false)]
    [TestCase("empty=", true)]
    [TestCase("example.com/tier>1", true)]
    [TestCase("example.com/tier<2", false)]
    [TestCase("app>1", false)]
    public void A_selector_matches(string text, bool expected) => Assert.That(SelectorSyntax.Parse(text)(Labels), Is.EqualTo(expected));

    [TestCase("app=web,")]
    [TestCase("=web")]
    [TestCase("app=a=b")]
    [TestCase("app web")]
    [TestCase("app in web")]
    [TestCase("app in (a")]
    [TestCase("!app=web")]
    [TestCase("app>x")]
    public void A_malformed_selector_is_rejected(string text) => Assert.Throws<FormatException>(() => SelectorSyntax.Parse(text));

    [Test]
    public void Random_text_is_rejected_or_combines_like_a_conjunction()
    {
        string[] pieces = ["app", "web", "empty", "2", "=", "!", " in ", " notin ", "(", ")", ",", " ", "<", "\n", "é"];
        var (random, accepted) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            var text = string.Concat(random.GetItems(pieces, random.Next(1, 7)));
            bool matches;
            try
            {
                matches = SelectorSyntax.Parse(text)(Labels);
            }
            catch (FormatException)
            {
                continue;
            }
            accepted++;
            if (!string.IsNullOrWhiteSpace(text))
                Assert.That((SelectorSyntax.Parse($"{text},app")(Labels), SelectorSyntax.Parse($"{text},!app")(Labels)), Is.EqualTo((matches, false)), text);
        }
        Assert.That(accepted, Is.GreaterThan(100));
    }
}
