package shop;

public record Invoice(String number, String recipient, byte[] pdf) {
    static final int FIRST_REVISION = 1;

    /**
     * Postrider sends one email for each key, however often it is called. A corrected address needs the next revision.
     * No address in the key: erasing the person would delete such a key, and a retry would mail them again.
     */
    String idempotencyKey(int revision) {
        return "invoice-" + number + ":" + revision;
    }
}
