namespace Orchestrator.Tests.Unit.Primitives;

/// <summary>Stored secrets are decoded on every use, so these results must not change.</summary>
public sealed class TextFileTests
{
    [TestCase("", "")]
    [TestCase("61", "a")]
    [TestCase("EFBBBF", "")]
    [TestCase("EFBBBF C3A9 0D0A", "é\r\n")]
    [TestCase("EFBBBF EFBBBF 61", "\uFEFFa")]
    [TestCase("61 EFBFBD", "a\uFFFD")]
    [TestCase("FFFE", "")]
    [TestCase("FFFE E900 3DD8 00DE", "é😀")]
    [TestCase("FEFF 00E9 FFFD 0000", "é\uFFFD\0")]
    public void Valid_text_loses_only_its_byte_order_mark(string hex, string text) => Assert.That(Decode(hex), Is.EqualTo(text));

    [TestCase("61 0A E9 0A", "line 2: the text is not valid UTF-8")]
    [TestCase("EFBBBF 0A 0A E9", "line 3: the text is not valid UTF-8")]
    [TestCase("61 C3", "line 1: the text is not valid UTF-8")]
    [TestCase("EFBB", "line 1: the text is not valid UTF-8")]
    [TestCase("FFFE 0A00 3DD8 6100", "line 2: the text is not valid UTF-8 or UTF-16")]
    [TestCase("FEFF 0061 0A", "line 1: the text is not valid UTF-8 or UTF-16")]
    [TestCase("6100 0A00", "line 1: found a NUL byte")]
    public void Other_bytes_are_refused_with_their_line(string hex, string message) =>
        Assert.That(() => Decode(hex), Throws.TypeOf<FormatException>().With.Message.StartsWith(message));

    private static string Decode(string hex) => TextFile.Decode(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal)));
}
