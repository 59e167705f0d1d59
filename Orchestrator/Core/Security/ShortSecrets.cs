namespace Orchestrator.Core.Security;

/// <summary>A short secret cannot be replaced in a text: it also occurs in ordinary words and familiar messages, so
/// the text around a placeholder would reveal it. Such a text is withheld as a whole.</summary>
public static class ShortSecrets
{
    /// <summary>The length from which a match is unlikely to be ordinary text.</summary>
    public const int SafeLength = 12;

    public const string Withheld = "(output withheld: it could reveal a short secret)";

    public static bool IsShort(string secret) => secret.Length is > 0 and < SafeLength;
}
