namespace Orchestrator.Core.Security;

internal static class Base36
{
    public static bool IsValid(string text, int length) =>
        text.Length == length && text.All(c => char.IsAsciiDigit(c) || char.IsAsciiLetterLower(c));
}
